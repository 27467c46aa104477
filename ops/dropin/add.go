package dropin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/api/pushinfo"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/ops"
)

// tolerated has the errors of sound files, which symstore.exe stores. For example, a stale PDB beside an image is
// stored under its own id, where it does no harm.
var tolerated = []string{"ELF-PAIR", "MO-DSYM-MISMATCH", "PDB-COMPILER", "PDB-FASTLINK", "PE-PDB-MISMATCH"}

// add pushes files as one package. Like symstore.exe it leaves out files that are damaged, and counts them.
func (r *run) add(ctx context.Context, o options) error {
	cfg, found, err := r.configure(ctx, o)
	if err != nil {
		return err
	}
	left := &leftOut{}
	id, result, err := r.store(ctx, o, cfg, left)
	if id != "" {
		r.say("Finding ID...  %s", id)
	}
	if err != nil {
		return err
	}
	for _, f := range result.Failures {
		left.add(f.Path, f.Code+": "+f.Message)
	}
	c := r.count(o, cfg.Files, result, left)
	c.ID, c.Ignored = id, max(found-c.Stored-c.Errors, 0)
	if err := r.print(o, c); err != nil {
		return err
	}
	if o.noteIndex != "" {
		if err := appendTo(o.noteIndex, ";Transaction="+id+"\n"); err != nil {
			return err
		}
	}
	if c.Errors > 0 && result.Verdict != catalog.Failed {
		cfg.Policy = catalog.PolicyOf(result.Policy)
		if err := r.recordFailure(ctx, cfg, left.sorted()); err != nil {
			return &ops.ExitError{Code: ops.ExitFailure, Err: fmt.Errorf("could not record the errors, so no notifications will be sent: %w", err)}
		}
	}
	switch {
	case result.State == catalog.StateStuck:
		return errmsg.New(catalog.ErrUnavailable, remedy.Say("see `symkeep package show %s`", result.Package), "package %s is stuck", result.Package)
	case c.Errors > 0:
		return &ops.ExitError{Code: ops.ExitFailure} // each one was printed
	}
	return nil
}

// configure returns the push for a command line, and the number of files that it names, including ignored ones.
func (r *run) configure(ctx context.Context, o options) (cfg agent.Config, found int, err error) {
	list := r.find
	if o.fromIndex != "" {
		list = r.indexed
	}
	all, err := list(o)
	if err != nil {
		return cfg, 0, err
	}
	files := r.symbolFiles(ctx, o, all)
	if o.prefer == public {
		if files, err = r.preferPublic(ctx, files); err != nil {
			return cfg, 0, err
		}
	}
	cfg = agent.DefaultConfig()
	cfg.SkipIgnored = true
	cfg.Product, cfg.Comment = o.product, o.comment
	cfg.Version = cmp.Or(strings.TrimSpace(o.version), r.env.Now().Format(time.DateTime)) // packages need one
	r.client = api.ClientInfoOf(ctx)
	push := pushinfo.Push{Product: cfg.Product, Version: cfg.Version, Servers: &r.servers, Client: &r.client, Tags: &cfg.Tags, Stderr: r.env.Stderr}
	if push.Labels, err = ops.Labels(r.labelFlags); err != nil {
		return cfg, 0, err
	}
	cfg.Labels = map[string]string{}
	maps.Copy(cfg.Labels, r.labels(ctx, push))
	maps.Copy(cfg.Labels, push.Labels)
	for _, f := range files {
		cfg.Files = append(cfg.Files, f.GivenFile)
	}
	return cfg, len(all), nil
}

// store pushes the files that are not damaged, and returns the id of the transaction. After an error the id may be empty.
func (r *run) store(ctx context.Context, o options, cfg agent.Config, left *leftOut) (string, api.Result, error) {
	if len(cfg.Files) == 0 {
		return noTransaction, api.Result{}, nil
	}
	ctx = api.WithClientInfo(ctx, r.client)
	id, err := r.newID(ctx)
	if err != nil {
		return "", api.Result{}, err
	}
	earlier, err := r.earlierErrors(ctx, cfg, strings.TrimSpace(o.version))
	if err != nil {
		return "", api.Result{}, err
	}
	clients, err := r.servers.Clients()
	if err != nil {
		return "", api.Result{}, err
	}
	labels := func() map[string]string {
		all := map[string]string{}
		maps.Copy(all, cfg.Labels)
		if n := earlier + len(left.sorted()); n > 0 {
			all[catalog.LabelLeftOut] = strconv.Itoa(n)
		}
		return all
	}
	var servers []agent.Server
	for _, c := range clients {
		defer c.Close()
		servers = append(servers, &claimingServer{c, id, labels})
	}
	cfg.LeaveOut, cfg.Policy = true, catalog.Policy{Allow: tolerated}
	result, err := agent.Push(ctx, cfg, servers, left)
	for _, note := range result.PinNotes {
		r.note("%s", note)
	}
	switch {
	case id.claimed:
		return id.String(), result, err
	case errors.Is(err, agent.ErrNothing):
		return noTransaction, result, nil
	}
	return "", result, err
}

// count counts the given files that are stored or have errors, and adds the messages about them.
func (r *run) count(o options, given []agent.GivenFile, result api.Result, left *leftOut) counts {
	pushed := map[string]bool{}
	for _, f := range result.Files {
		if f.Status != api.FileIgnored && result.Verdict == catalog.Good {
			pushed[f.Path], pushed[path.Dir(f.Path)] = true, true // the folder may be a compressed file
		}
		for _, finding := range f.Findings {
			if finding.Policy == catalog.Allowed && slices.Contains(tolerated, finding.Code) {
				r.note("%s: %s: %s", f.Path, finding.Code, finding.Message)
			}
		}
	}
	c := counts{Package: string(result.Package)}
	for _, f := range given {
		if pushed[f.Path] {
			c.Stored++
			if o.verbose {
				r.note("Stored %s", f.Path)
			}
		}
	}
	for _, f := range left.sorted() {
		c.Errors++
		r.notes = append(r.notes, "SYMSTORE ERROR: Class: Store. Desc: "+f.String())
	}
	return c
}

// A fileError says why a file is not stored.
type fileError struct{ path, why string }

// String returns one line.
func (e fileError) String() string { return e.path + ": " + e.why }

// leftOut collects the files that a push leaves out.
type leftOut struct {
	mu    sync.Mutex
	files []fileError
}

// Report implements agent.Reporter.
func (l *leftOut) Report(e agent.Event) {
	if e.Event == agent.EventLeftOut {
		l.add(e.Path, e.Message)
	}
}

func (l *leftOut) add(path, why string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.files = append(l.files, fileError{path, why})
}

// sorted returns the files by their paths.
func (l *leftOut) sorted() []fileError {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.SortedStableFunc(slices.Values(l.files), func(a, b fileError) int { return strings.Compare(a.path, b.path) })
}
