package dropin

import (
	"cmp"
	"context"
	"os"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/render"
	"symkeep/internal/validate"
	"symkeep/ops"
)

// A queryBatch collects the keys of files until they fill a request.
type queryBatch struct {
	files   []queriedFile
	queries []api.FindQuery // of all files, in their order
}

type queriedFile struct {
	local string
	keys  int // at least 1
}

// query tells for each file whether debuggers get it.
func (r *run) query(ctx context.Context, o options) error {
	files, err := r.find(o)
	if err != nil {
		return err
	}
	r.sayNotes()
	defer r.servers.KeepConnections()()
	var c counts
	var waiting queryBatch
	for _, f := range files {
		queries, err := keysOf(f.Local)
		if err != nil {
			return cmp.Or(r.flush(ctx, &waiting, &c), err)
		}
		if len(queries) == 0 {
			c.Ignored++
			continue
		}
		queries = queries[:min(len(queries), api.MaxFindQueries)]
		if len(waiting.queries)+len(queries) > api.MaxFindQueries {
			if err := r.flush(ctx, &waiting, &c); err != nil {
				return err
			}
		}
		waiting.files = append(waiting.files, queriedFile{f.Local, len(queries)})
		waiting.queries = append(waiting.queries, queries...)
	}
	if err := r.flush(ctx, &waiting, &c); err != nil {
		return err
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
	for i := range s.Queries {
		s.Queries[i].Brief = true
	}
	return s.Queries, nil
}

// flush looks up the keys of a batch, reports and counts its files, and empties it. A file is stored if one of its keys is served.
func (r *run) flush(ctx context.Context, b *queryBatch, c *counts) error {
	if len(b.files) == 0 {
		return nil
	}
	answers, err := ops.Send(ctx, &r.servers, (*api.Client).FindAll, b.queries)
	if err != nil {
		return err
	}
	first := 0
	for _, f := range b.files {
		if slices.ContainsFunc(answers[first:first+f.keys], isServed) {
			c.Stored++
			r.say("SYMSTORE: %s is stored as %s", f.local, b.queries[first].Q)
		} else {
			c.Errors++
			r.say("SYMSTORE: %s is not stored: %s", f.local, answers[first].Text)
		}
		first += f.keys
	}
	*b = queryBatch{}
	return nil
}

func isServed(a api.FindResponse) bool { return a.Answer == api.AnswerServed }
