package fetch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
	"symkeep/internal/sys/lazyre"
	"symkeep/ops"
)

// This file has the command that Apple's tools run through the DBGShellCommands setting. Its callers define the interface:
//
//   - DebugSymbols.framework passes only a UUID (llvm-project, lldb/docs/use/symbols.rst).
//   - lldb and its crashlog script add --ignoreNegativeCache and --copyExecutable. lldb may pass a binary instead of a UUID, and
//     doesn't quote its path (SymbolLocatorDebugSymbols.cpp, DownloadObjectAndSymbolFile).
//   - lldb discards the output unless the exit status is 0, and reads standard error as part of the plist. So a failed lookup is
//     reported only in the plist.

const defaultDSYMCacheBytes = 10 << 30

// DSYMCommand is `symkeep dsym-for-uuid`.
func DSYMCommand(env ops.Env) *cobra.Command {
	o := dsymOptions{env: env}
	c := &cobra.Command{
		Use:   "dsym-for-uuid UUID...|FILE",
		Short: "download dSYMs for Xcode and lldb on macOS",
		Long: "Download the dSYM bundle for a UUID or a Mach-O binary, along with the executable and the source\n" +
			"files, and print their paths as a property list. Xcode, lldb and other Apple tools run this command\n" +
			"for every library after you set it up with the two `defaults` commands below.\n\n" +
			"--install writes a script that needs no further arguments, and prints its path. It is placed in\n" +
			"~/.local/bin unless you pass another directory. Xcode doesn't see your shell's environment, so the\n" +
			"script uses your saved login, or the flags that you passed with --install. The second setting keeps\n" +
			"Spotlight's search for local dSYMs enabled.\n\n" +
			"Cached files work offline, and a miss is remembered for ten minutes. If no server responds within\n" +
			"4 seconds, none is contacted for a minute.\n\n" +
			"The exit status is 0 even if the lookup fails, as lldb requires. The reason is in the key DBGError.",
		Example: "  symkeep dsym-for-uuid 4C4C4487-5555-3144-A1D2-6E0B8F3C7A19\n" +
			"  script=$(symkeep dsym-for-uuid --install) && defaults write com.apple.DebugSymbols DBGShellCommands \"$script\"\n" +
			"  defaults write com.apple.DebugSymbols DBGSpotlightPaths -array",
		Args: ops.Args(0, -1, ""),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.resolveCacheDir(); err != nil {
				return err
			}
			if o.install {
				return o.installScript(cmd.Context(), cmd.Flags(), args)
			}
			return o.run(cmd.Context(), args)
		},
	}
	f := c.Flags()
	o.servers.Add(f)
	o.servers.AllowDebuggerToken()
	f.StringVar(&o.cacheDir, "dsym-cache", "", "keep the files in `DIR` (default: symkeep/dsyms in your cache directory, such as ~/Library/Caches)")
	f.Var(&o.cacheBytes, "dsym-cache-bytes", "delete the least recently used dSYMs when the cache exceeds `SIZE` (default 10GiB)")
	f.BoolVar(&o.install, "install", false, "write the script for the DBGShellCommands setting, and print its path")
	f.Bool("copyExecutable", false, "accepted for lldb; the executable is always downloaded")
	f.BoolVar(&o.askAgain, "ignoreNegativeCache", false, "ask the server again after a recent miss; lldb passes this for explicit requests")
	for _, name := range []string{"install", "copyExecutable", "ignoreNegativeCache"} {
		f.SetAnnotation(name, ops.OnlyTyped, []string{"true"})
	}
	return c
}

// dsymOptions are the flags of one run.
type dsymOptions struct {
	env        ops.Env
	servers    ops.Servers
	cacheDir   string
	cacheBytes ops.SizeFlag
	install    bool
	askAgain   bool
}

func (o *dsymOptions) resolveCacheDir() (err error) {
	if o.cacheDir == "" {
		dir, err := os.UserCacheDir()
		if err != nil {
			return errmsg.New(ops.ErrUsage, remedy.Say("choose a cache directory with --dsym-cache"), "%v", err)
		}
		o.cacheDir = filepath.Join(dir, "symkeep", "dsyms")
	}
	o.cacheDir, err = filepath.Abs(o.cacheDir)
	return err
}

func (o *dsymOptions) run(ctx context.Context, args []string) error {
	if len(args) == 0 {
		return errmsg.New(ops.ErrUsage, remedy.Say("pass a UUID or a Mach-O binary, or use --install"), "nothing to look up")
	}
	cache := &dsymCache{root: o.cacheDir, limit: defaultDSYMCacheBytes}
	if o.cacheBytes.Bytes != nil {
		cache.limit = *o.cacheBytes.Bytes
	}
	finder := dsymFinder{cache: cache, clients: o.servers.Clients}
	if o.askAgain {
		finder.policy = askAgain
	}
	results := finder.findAll(ctx, args)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	_, err := io.WriteString(o.env.Stdout, results.document())
	return err
}

// moduleID matches the IDs that lldb passes. Those of ELF and PE files are longer or shorter than a UUID.
var moduleID = lazyre.New(`^[0-9A-Fa-f]{8}[0-9A-Fa-f-]*$`)

// uuidsOf returns the IDs that the arguments name, or else the UUIDs of all architectures in the binary that they name.
func uuidsOf(args []string) (ids []string, err error) {
	for _, arg := range args {
		if !moduleID().MatchString(arg) {
			return uuidsInFile(strings.Join(args, " "))
		}
		if uuid, err := parseUUID(arg); err == nil {
			arg = appleUUID(uuid)
		}
		ids = append(ids, arg)
	}
	return ids, nil
}

func uuidsInFile(path string) (ids []string, err error) {
	slices, err := machOSlices(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, errors.New("this is neither a UUID nor an existing file")
	}
	for _, s := range slices {
		if s.HasUUID {
			ids = append(ids, appleUUID(s.UUID))
		}
	}
	if err == nil && len(ids) == 0 {
		err = errmsg.New(nil, remedy.Say("link it without -no_uuid"), "the binary has no UUID")
	}
	return ids, err
}

// appleUUID formats a UUID as Apple's tools do. They look it up in the plist in exactly this form.
func appleUUID(u symid.GUID) string {
	return fmt.Sprintf("%X-%X-%X-%X-%X", u[:4], u[4:6], u[6:8], u[8:10], u[10:])
}

func parseUUID(text string) (symid.GUID, error) {
	return symid.ParseGUID(strings.ReplaceAll(text, "-", ""))
}
