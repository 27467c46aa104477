package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/spool"
	"symkeep/internal/symstore"
	"symkeep/internal/validate"
)

// maxRounds is how often a package is pushed, each time without the files for which it failed.
const maxRounds = 4

// push makes a package of a batch. Only errors that concern all packages are returned.
func (im *importer) push(ctx context.Context, store *symstore.Store, b *batch) error {
	dir := spool.New("", nil)
	defer dir.Close()
	if b.transaction != "" {
		b.items = im.locate(store, b)
	}
	files, err := im.stage(ctx, dir, b)
	if err != nil {
		return err
	}
	list, err := im.servers.PushServers()
	if err != nil {
		return err
	}
	cfg := agent.DefaultConfig()
	cfg.Product, cfg.Version, cfg.Labels = line(b.product, "unknown"), line(b.version, "unknown"), map[string]string{}
	cfg.Comment = clean(b.comment, catalog.MaxComment)
	cfg.LeaveOut, cfg.Policy = true, tolerant()
	for name, value := range b.labels {
		cfg.Labels[name] = line(value, "unknown")
	}
	for range maxRounds {
		if cfg.Files = files; len(files) == 0 {
			return nil
		}
		r, err := agent.Push(ctx, cfg, list, leftOut{im, b})
		switch {
		case errors.Is(err, agent.ErrNothing):
			return nil
		case err != nil:
			return fmt.Errorf("%s: %w", b, err)
		case r.State == catalog.StateStuck:
			return fmt.Errorf("%s: package %s is stuck: see `symkeep package show %[2]s`: %w", b, r.Package, catalog.ErrUnavailable)
		case r.Verdict == catalog.Good:
			im.imported(b, r)
			return nil
		}
		im.discard(ctx, r.Package)
		left := im.withoutFailures(b, files, r.Failures)
		if len(left) == len(files) {
			why := "the package failed"
			for _, f := range r.Failures {
				why += "; " + f.Code + ": " + f.Message
			}
			im.leaveOut(b, "", why)
			return nil
		}
		files = left
	}
	im.leaveOut(b, "", fmt.Sprintf("the package failed %d times", maxRounds))
	return nil
}

// withoutFailures returns the files for which a package did not fail.
func (im *importer) withoutFailures(b *batch, files []agent.GivenFile, failures []api.Failure) []agent.GivenFile {
	bad := map[string]bool{}
	for _, f := range failures {
		if f.Path != "" && !bad[f.Path] {
			bad[f.Path] = true
			im.leaveOut(b, f.Path, f.Code+": "+f.Message)
		}
	}
	return slices.DeleteFunc(slices.Clone(files), func(f agent.GivenFile) bool { return bad[f.Path] })
}

// discard deletes a failed package, which would be of no use to anybody.
func (im *importer) discard(ctx context.Context, id catalog.PackageID) {
	_ = im.servers.Do(ctx, func(ctx context.Context, c *api.Client) error {
		return c.Delete(ctx, id, api.DeleteRequest{By: im.env.User, Reason: "import: pushed again without the files that failed"})
	}) // if that is not allowed, the package stays in the list as failed
}

// tolerant allows every error that may be allowed: the old store served these files, too.
func tolerant() catalog.Policy {
	var p catalog.Policy
	for _, c := range validate.Checks() {
		if c.Severity == catalog.Error && c.Fixed == "" {
			p.Allow = append(p.Allow, c.Code)
		}
	}
	slices.Sort(p.Allow)
	return p
}

// String names a batch in messages.
func (b *batch) String() string {
	if b.transaction != "" {
		return "transaction " + b.transaction
	}
	return "files " + b.comment
}

// leftOut tells about the files that a push leaves out.
type leftOut struct {
	im *importer
	b  *batch
}

// Report implements agent.Reporter.
func (l leftOut) Report(e agent.Event) {
	if e.Event == agent.EventLeftOut {
		l.im.leaveOut(l.b, e.Path, e.Message)
	}
}

// line returns text that a package accepts as its product, version or label.
func line(text, empty string) string {
	if text = clean(strings.ReplaceAll(text, "\n", " "), catalog.MaxText); text == "" {
		return empty
	}
	return text
}

// clean removes control characters, and what is longer than limit bytes.
func clean(text string, limit int) string {
	text = strings.TrimSpace(strings.Map(func(r rune) rune {
		if r < 0x20 && r != '\n' && r != '\t' || r == 0x7f {
			return -1
		}
		return r
	}, strings.ToValidUTF8(text, "?")))
	for len(text) > limit {
		_, size := utf8.DecodeLastRuneInString(text)
		text = text[:len(text)-size]
	}
	return text
}
