package find

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/ops"
)

// maxBuilds is the number of builds that the command lists for a name.
const maxBuilds = 20

// buildsOf returns the newest files of the cluster with a name, if a person has typed a name. For a script it returns none,
// because there the name means a local file, which is missing.
func (f *search) buildsOf(ctx context.Context, name string) (page api.ModulePage) {
	if f.json || f.as != "" || render.Columns(f.env.Stdout) == 0 || name == "" || strings.ContainsAny(name, "/\\*?\n") {
		return page
	}
	page, _ = ops.Send(ctx, &f.servers, (*api.Client).Module, api.ModuleQuery{Name: name, Limit: maxBuilds}) // the caller has a better error
	return page
}

func (f *search) writeBuilds(name string, page api.ModulePage) error {
	w, now := f.env.Stdout, time.Now()
	rows := [][]string{{"PACKAGE", "STATE", "PRODUCT", "VERSION", "ARCH", "PUSHED", "ID"}}
	for _, b := range page.Builds {
		var ids []string
		for _, id := range b.File.IDs {
			ids = append(ids, cmp.Or(id.BuildID, id.DebugID, id.CodeID))
		}
		rows = append(rows, []string{render.PackageID(w, b.Package), render.State(b.State), b.Product, b.Version, b.File.Arch, render.When(w, b.OpenedAt, now), strings.Join(slices.Compact(ids), " ")})
		for _, p := range b.Also {
			rows = append(rows, []string{render.PackageID(w, p.Package), string(catalog.StateGood), p.Product, p.Version, b.File.Arch, render.When(w, p.Package.Time(), now), "the same file"})
		}
	}
	builds := "the builds"
	if page.Next != "" {
		builds = "the newest builds"
	}
	return cmp.Or(render.Wrap(w, "", fmt.Sprintf("There is no local file named %s. These are %s with that name in the cluster:", name, builds)), render.Table(w, rows, "ID"))
}
