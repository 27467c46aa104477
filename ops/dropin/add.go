package dropin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/validate"
	"symkeep/ops"
)

// add pushes files as one package. Like symstore.exe it leaves out files that are damaged, and counts them.
func (r *run) add(ctx context.Context, o options) error {
	files, err := r.files(o)
	if err != nil {
		return err
	}
	id, err := r.newID(ctx)
	if err != nil {
		return err
	}
	cfg := agent.DefaultConfig()
	cfg.Product, cfg.Version, cfg.Comment, cfg.Labels = o.product, o.version, o.comment, r.labelsOf(id)
	cfg.Files, cfg.LeaveOut = files, true
	if strings.TrimSpace(cfg.Version) == "" {
		cfg.Version = r.env.Now().Format(time.DateTime) // packages need one
	}
	list, err := r.servers.PushServers()
	if err != nil {
		return err
	}
	r.say("Finding ID...  %s", id)
	told := &teller{run: r}
	result, err := agent.Push(ctx, cfg, list, told)
	if err != nil && !errors.Is(err, agent.ErrNothing) {
		return err
	}
	for _, f := range result.Failures {
		told.refuse(f.Path, f.Code+": "+f.Message)
	}
	c := counts{ID: id, Package: string(result.Package), Errors: told.errors}
	if result.Verdict == catalog.Good {
		for _, f := range result.Files {
			if f.Status != api.FileIgnored {
				c.Stored++
				if o.verbose {
					r.say("SYMSTORE MESSAGE: Stored %s", f.Path)
				}
			}
		}
	}
	c.Ignored = max(len(files)-c.Stored-c.Errors, 0)
	if err := r.print(o, c); err != nil {
		return err
	}
	if o.noteIndex != "" {
		if err := appendTo(o.noteIndex, "; transaction "+id+"\n"); err != nil {
			return err
		}
	}
	switch {
	case result.State == catalog.StateStuck:
		return fmt.Errorf("package %s is stuck: see `symkeep package show %[1]s`: %w", result.Package, catalog.ErrUnavailable)
	case c.Errors > 0:
		return &ops.ExitError{Code: ops.ExitFailure} // each one was printed
	}
	return nil
}

// newID returns an id of ten digits, as scripts expect it. It is the time in seconds, and so above those of old stores.
func (r *run) newID(ctx context.Context) (string, error) {
	for at := r.env.Now().Unix(); ; at++ {
		id := fmt.Sprintf("%010d", at)
		if taken, err := r.transaction(ctx, id, r.env.Now().AddDate(0, 0, -1)); err != nil || len(taken) == 0 {
			return id, err
		}
	}
}

// transaction returns the packages with the id of a transaction that were pushed since a time and not deleted. The zero time
// means all.
func (r *run) transaction(ctx context.Context, id string, since time.Time) (found []catalog.Package, err error) {
	for p, err := range r.servers.EachPackage(ctx, api.PackagesQuery{Labels: map[string]string{catalog.LabelTransaction: id}, Since: since}) {
		if err != nil {
			return nil, err
		}
		if p.State != catalog.StateTrashed && p.State != catalog.StatePurged && p.State != catalog.StateExpired {
			found = append(found, p)
		}
	}
	return found, nil
}

// A teller prints which files a push leaves out.
type teller struct {
	*run
	mu     sync.Mutex
	errors int
}

// Report implements agent.Reporter.
func (t *teller) Report(e agent.Event) {
	if e.Event == agent.EventLeftOut {
		t.refuse(e.Path, e.Message)
	}
}

func (t *teller) refuse(path, why string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.errors++
	t.say("SYMSTORE ERROR: Class: Store. Desc: %s: %s", path, why)
}

// files returns what /f names, or the files of the list of /y.
func (r *run) files(o options) ([]agent.GivenFile, error) {
	if o.fromIndex == "" {
		return find(o.files, o.recursive)
	}
	var files []string
	err := eachLine(o.fromIndex, func(line string) error {
		switch {
		case strings.HasPrefix(line, ";"):
		case o.share != "" && !filepath.IsAbs(here(line)):
			files = append(files, filepath.Join(here(o.share), here(line)))
		default:
			files = append(files, line)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return find(files, false)
}

// index writes a list of the files that add would push, relative to the share.
func (r *run) index(o options) error {
	files, err := find(o.files, o.recursive)
	if err != nil {
		return err
	}
	var c counts
	var text strings.Builder
	for _, f := range files {
		if symbol, err := isSymbol(f.Local); err != nil || !symbol {
			if err != nil {
				return err
			}
			c.Ignored++
			continue
		}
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
				return ops.Usage("/g %s: %s is not in this folder", o.share, f.Local)
			}
		}
		c.Stored++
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
	return r.print(o, c)
}

// isSymbol reports whether debuggers ask for files like this one.
func isSymbol(local string) (bool, error) {
	f, err := os.Open(local)
	if err != nil {
		return false, err
	}
	defer f.Close()
	fi, err := f.Stat()
	if err != nil {
		return false, err
	}
	id, err := validate.Identify(f, fi.Size(), filepath.Base(local))
	return id.Class == validate.ClassSymbol, err
}

func appendTo(file, text string) error {
	f, err := os.OpenFile(here(file), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = io.WriteString(f, text)
	return errors.Join(err, f.Close())
}
