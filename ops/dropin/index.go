package dropin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"symkeep/agent"
	"symkeep/ops"
)

// index writes a list of the files that add would push, relative to the share.
func (r *run) index(ctx context.Context, o options) error {
	found, err := r.find(o)
	if err != nil {
		return err
	}
	files := r.symbolFiles(ctx, o, found)
	var text strings.Builder
	for _, f := range files {
		line, err := filepath.Abs(f.Local)
		if err != nil {
			return err
		}
		if o.share != "" {
			share, err := filepath.Abs(here(o.share))
			if err == nil {
				line, err = filepath.Rel(share, line)
			}
			if err != nil || !filepath.IsLocal(line) {
				return ops.Usage("/g %s: %s is not in this directory", o.share, f.Local)
			}
		}
		fmt.Fprintln(&text, line)
	}
	if !o.extend {
		if err := os.Remove(here(o.toIndex)); err != nil && !os.IsNotExist(err) {
			return err
		}
	}
	if err := appendTo(o.toIndex, text.String()); err != nil {
		return err
	}
	return r.print(o, counts{Stored: len(files), Ignored: len(found) - len(files)})
}

// indexRecord matches a line that symstore.exe writes: path, name\id, path and kind, with /q without the quotes.
var indexRecord = regexp.MustCompile(`^("[^"]+"|[^,]+),.+,(?:bin|pri|pub)?,,,,$`)

// indexed returns the files of the list of /y, which this program or symstore.exe wrote. If a file is missing, add
// reports it later.
func (r *run) indexed(o options) ([]agent.GivenFile, error) {
	f := r.newFinder(o)
	err := eachLine(o.fromIndex, func(line string) error {
		if strings.HasPrefix(line, ";") {
			return nil
		}
		if record := indexRecord.FindStringSubmatch(line); record != nil {
			line = record[1]
		}
		local := filepath.Clean(here(strings.Trim(line, `"`)))
		if o.share != "" && !filepath.IsAbs(local) {
			local = filepath.Join(here(o.share), local)
		}
		if packed := local[:len(local)-1] + "_"; !exists(local) && exists(packed) { // scripts compress the files after /x
			local = packed
		}
		return f.file(local, filepath.Base(local))
	})
	return f.files, err
}

func exists(local string) bool {
	_, err := os.Stat(local)
	return err == nil
}

func appendTo(file, text string) error {
	f, err := os.OpenFile(here(file), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = io.WriteString(f, text)
	return errors.Join(err, f.Close())
}
