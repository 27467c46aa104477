package fetch

import (
	"context"
	"errors"
	"io"
	"net/http"
	"slices"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/render"
)

// A module is the team's own unless it is a system library. That rule belongs to package dumps, and `symkeep symbolicate` follows it too.

func incomplete(modules []*module) []*module {
	return slices.DeleteFunc(slices.Clone(modules), func(m *module) bool { return len(m.Missing) == 0 })
}

// classify records which modules are system libraries, and why the others lack files. A module that the user has named is never one.
func (f *fetcher) classify(ctx context.Context, modules []*module) {
	modules = slices.DeleteFunc(slices.Clone(modules), func(m *module) bool { return m.listed == nil })
	var listed []dumps.Module
	for _, m := range modules {
		listed = append(listed, *m.listed)
	}
	reports, err := f.source.explain(ctx, listed)
	var probing errgroup.Group
	probing.SetLimit(lanes)
	for i, m := range modules {
		m.foreign = reports[i].System || reports[i].Vendor
		if err == nil {
			m.why = reasonOf(reports[i])
		}
		if errors.Is(err, api.ErrRefused) && m.foreign && m.pathOf(roleDebug) != "" { // a debugger token can find out this much
			probing.Go(func() error {
				m.foreign = !f.source.wasPushed(ctx, route(m.stored(roleDebug).key))
				return nil
			})
		}
	}
	_ = probing.Wait() // there are no errors
}

// reasonOf returns why one of the team's modules is incomplete, or "".
func reasonOf(report api.ModuleReport) string {
	if lacking := render.NewDump([]api.ModuleReport{report}).Lacking; len(lacking) > 0 {
		return lacking[0].Reason()
	}
	return ""
}

// explain returns a report for each module. If the server cannot be asked, it also returns an error, and the reports rest only on the
// modules' paths and names.
func (s *source) explain(ctx context.Context, modules []dumps.Module) ([]api.ModuleReport, error) {
	subject := dumps.Subject{Modules: modules}
	for _, m := range modules {
		for _, k := range m.Keys {
			subject.Queries = append(subject.Queries, api.FindQuery{Q: k.Query(), Name: m.Name})
		}
	}
	report, err := subject.Report(func(queries []api.FindQuery) ([]api.FindResponse, error) {
		if err := s.ready(ctx); err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(ctx, s.answerLimit())
		defer cancel()
		return s.clients[s.current.Load()].FindAll(ctx, queries)
	})
	if err != nil {
		report, _ = subject.Report(func(queries []api.FindQuery) ([]api.FindResponse, error) {
			return slices.Repeat([]api.FindResponse{{Answer: api.AnswerNeverSeen}}, len(queries)), nil
		})
	}
	return report.Modules, err
}

// wasPushed reports whether a file comes from a package rather than from a third-party upstream.
func (s *source) wasPushed(ctx context.Context, route string) bool {
	header := func(error) http.Header { return probeHeader() }
	return s.ask(ctx, call{method: http.MethodHead, route: route, header: header, read: func(*http.Response, io.Reader) error { return nil }}) == nil
}
