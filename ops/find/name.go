package find

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/render"
	"symkeep/ops"
)

// Bounds of the files that the command lists for a name, and of those that it counts.
const maxBuilds, maxCounted = 20, 500

// buildsOf returns the newest files of the cluster with a name, if a person has typed a name. For a script it returns none,
// because there the name means a local file, which is missing.
func (f *search) buildsOf(ctx context.Context, name string) (page api.ModulePage) {
	if f.json || f.as != "" || render.Columns(f.env.Stdout) == 0 || name == "" || strings.ContainsAny(name, "/\\*?\n") {
		return page
	}
	page, _ = ops.Send(ctx, &f.servers, (*api.Client).Module, api.ModuleQuery{Name: name, Limit: maxCounted}) // the caller has a better error
	return page
}

func (f *search) writeBuilds(name string, page api.ModulePage) error {
	w, now := f.env.Stdout, time.Now()
	rows := [][]string{{"PACKAGE", "STATE", "PRODUCT", "VERSION", "ARCH", "PUSHED", "CONTENTS", "BUILDS", "RELEASES", "ID"}}
	for _, b := range page.Builds[:min(len(page.Builds), maxBuilds)] {
		var ids []string
		for _, id := range b.File.IDs {
			ids = append(ids, cmp.Or(id.BuildID, id.DebugID, id.CodeID))
		}
		builds, releases := "-", "-"
		if b.In != nil {
			builds, releases = render.Number(b.In.Builds()), render.FirstReleases(b.In)
		}
		rows = append(rows, []string{render.PackageID(w, b.Package), render.State(b.State), b.Product, b.Version, b.File.Arch, render.When(w, b.OpenedAt, now),
			render.Contents(b.File), builds, releases, strings.Join(slices.Compact(ids), " ")})
	}
	intro := fmt.Sprintf("There is no local file named %s. These are the files with that name in the cluster, each with the newest package that contains it:", name)
	err := cmp.Or(render.Wrap(w, "", intro), render.Table(w, rows, "ID", "ARCH", "PUSHED", "STATE"))
	if err != nil || page.Next == "" && len(page.Builds) <= maxBuilds {
		return err
	}
	total := render.Number(len(page.Builds))
	if page.Next != "" {
		total = "at least " + total
	}
	return ops.NoteCut(w, len(rows)-1, total+" files", "the search in the web interface")
}
