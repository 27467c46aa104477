package dropin

import (
	"context"
	"os"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/render"
	"symkeep/internal/validate"
	"symkeep/ops"
)

// query tells for each file whether debuggers get it.
func (r *run) query(ctx context.Context, o options) error {
	files, err := r.find(o)
	if err != nil {
		return err
	}
	r.sayNotes()
	var c counts
	for _, f := range files {
		queries, err := keysOf(f.Local)
		if err != nil {
			return err
		}
		if len(queries) == 0 {
			c.Ignored++
			continue
		}
		served, why, err := r.served(ctx, queries)
		if err != nil {
			return err
		}
		if served {
			c.Stored++
			r.say("SYMSTORE: %s is stored as %s", f.Local, queries[0].Q)
			continue
		}
		c.Errors++
		r.say("SYMSTORE: %s is not stored: %s", f.Local, why)
	}
	if r.json {
		if err := render.WriteJSON(r.out, c); err != nil {
			return err
		}
	}
	if c.Errors > 0 || c.Stored == 0 {
		return &ops.ExitError{Code: ops.ExitFailure}
	}
	return nil
}

// keysOf returns the keys of a symbol file, and none for any other file.
func keysOf(local string) ([]api.FindQuery, error) {
	if id, _, err := identify(local); err != nil || id.Class != validate.ClassSymbol {
		return nil, err
	}
	f, err := os.Open(local)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	fi, err := f.Stat()
	if err != nil {
		return nil, err
	}
	s, err := dumps.Read(f, fi.Size(), local)
	if err != nil {
		return nil, nil // a file without an id
	}
	return s.Queries, nil
}

// served reports whether the cluster serves one of the keys, or else why not.
func (r *run) served(ctx context.Context, queries []api.FindQuery) (served bool, why string, err error) {
	answers, err := ops.Send(ctx, &r.servers, (*api.Client).FindAll, queries[:min(len(queries), api.MaxFindQueries)])
	if err != nil || len(answers) == 0 {
		return false, "", err
	}
	served = slices.ContainsFunc(answers, func(a api.FindResponse) bool { return a.Answer == api.AnswerServed })
	return served, answers[0].Text, nil
}
