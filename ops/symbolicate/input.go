package symbolicate

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"

	"symkeep/internal/crash/inputs"
	"symkeep/internal/crash/texts"
	"symkeep/internal/sys/localpath"
	"symkeep/ops"
)

// runArguments prints the crashes in the files that the arguments name. A dash is standard input.
func (o *options) runArguments(ctx context.Context, args []string) error {
	if text := strings.Join(args, " "); texts.IsAddressList(text) && !slices.ContainsFunc(args, exists) {
		return o.runAddresses(ctx, text)
	}
	var paths []string
	var piped []inputs.File
	single := len(args) == 1
	for _, arg := range args {
		info, err := os.Stat(arg)
		switch {
		case arg == "-" || err == nil && !info.IsDir() && !localpath.IsFile(info):
			f := inputs.OpenPipe(ctx, arg)
			defer inputs.ClosePipe(f)
			piped = append(piped, f)
		case err == nil || len(args) > 1 || strings.ContainsAny(arg, "*?["):
			paths, single = append(paths, arg), single && err == nil && !info.IsDir()
		case errors.Is(err, fs.ErrNotExist):
			return ops.Usage("%s: no such file; expected a crash dump, crash report, archive or directory, or - for standard input", arg)
		default:
			return err
		}
	}
	if single && piped == nil { // List could not resolve a path such as /dev/stdin
		return o.runFiles(ctx, []inputs.File{{Name: args[0], Named: true}}, true)
	}
	files := append(inputs.List(paths), piped...)
	if piped == nil && len(files) > 0 && files[0].Err != nil { // List puts errors last
		return ops.Usage("%s: %v", files[0].Name, files[0].Err)
	}
	return o.runFiles(ctx, files, single)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// runAddresses prints the functions at addresses that were passed as arguments.
func (o *options) runAddresses(ctx context.Context, text string) error {
	crash, err := texts.CrashFromText("the arguments", []byte(text), texts.Offsets(o.returnAddresses))
	if err != nil {
		return err
	}
	crash.Product, crash.Version, crash.Context = o.product, o.version, o.context
	return o.runSingle(ctx, crash)
}
