package release

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/ops"
)

var errServerTooOld = errors.New("the server is too old to record dependencies")

// checkAndRecord checks a version and records its dependencies. A failure to record them is only a warning, because pipelines
// may run the check with a read-only token.
func checkAndRecord(ctx context.Context, servers *ops.Servers, q api.ReleaseRequest, warnings io.Writer) (api.Release, error) {
	r, err := ask(ctx, servers, q)
	if err != nil {
		return r, err
	}
	if len(r.Dependencies) == 0 && slices.ContainsFunc(r.Notes, isFromOtherBuild) {
		warnUnprotected(warnings, r, "other builds", errServerTooOld)
		return r, nil
	}
	unrecorded := slices.DeleteFunc(slices.Clone(r.Dependencies), func(d api.ReleaseDependency) bool { return d.Recorded })
	if len(unrecorded) == 0 {
		return r, nil
	}
	_, err = ops.Send(ctx, servers, (*api.Client).RecordDependencies, q)
	if ctx.Err() != nil {
		return r, context.Cause(ctx)
	}
	if lacksRoute(err) {
		err = errServerTooOld
	}
	if err != nil {
		warnUnprotected(warnings, r, render.Dependencies(unrecorded), err)
		return r, nil
	}
	// Retention may have deleted a dependency just before it was recorded, so only a second check is conclusive.
	return ask(ctx, servers, q)
}

// isFromOtherBuild recognizes a dependency in the response of an older server, which only mentions it in a note.
func isFromOtherBuild(note api.ReleaseGap) bool {
	return strings.HasPrefix(note.Text, "The shipped file is from ")
}

// warnUnprotected warns that retention may delete the symbols in builds, because the dependency on them could not be recorded.
func warnUnprotected(w io.Writer, r api.Release, builds string, cause error) {
	render.Wrap(w, "warning: ", fmt.Sprintf("%s %s ships files from %s, and retention may delete their symbols. "+
		"Pin those builds, or fix this error and check again: %s", r.Product, r.Version, builds, catalog.Text(cause)))
}

// writeDependencies lists the builds that retention keeps for the version.
func writeDependencies(w io.Writer, r api.Release) {
	recorded := slices.DeleteFunc(slices.Clone(r.Dependencies), func(d api.ReleaseDependency) bool { return !d.Recorded })
	if len(recorded) > 0 {
		render.Wrap(w, "", "Retention keeps the symbols from "+render.Dependencies(recorded)+" as long as it keeps this version.")
	}
}
