package stacks

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/view"
)

// This file finds the build of a Windows module by the time stamp of its image. The key of an image also needs its size, which the
// event log does not have, so the node scans the builds with the name.

const (
	stampPage     = 500 // files
	maxStampPages = 100 // for one name
)

// fixedStamps has the time stamps that tools write into every image: 1 and the start of 1980 for reproducible builds, the constant of
// old versions of Delphi, and all bits set. They do not tell builds apart, even if the cluster has only one.
var fixedStamps = []uint32{1, 0x12cea600, 0x2a425e19, 0xffffffff}

// identifyByStamp is identify for a module with a time stamp. selected has its builds in the packages that product and version select.
func (j *job) identifyByStamp(ctx context.Context, m *module, names []string, selected []build, packages int) (err error) {
	selection := strings.TrimSpace(j.crash.Product + " " + j.crash.Version)
	whole := true
	if selection == "" || packages > maxPackages {
		if selected, whole, err = j.buildsWithStamp(ctx, names, m.Timestamp); err != nil {
			return err
		}
	}
	fit := withStamp(selected, m.Timestamp)
	proven := len(fit) > 0 && !slices.Contains(fixedStamps, m.Timestamp)
	if len(fit) == 0 { // a PDB does not have the time stamp of its image
		fit = withStamp(selected, 0)
	}
	named := packages <= maxPackages && len(fit) == 1 && selection != "" && (j.crash.Version != "" || fit[0].first.Version == "")
	var why string
	switch {
	case len(fit) == 1 && (proven && whole || named):
		m.Keys, m.Problem, m.arch = fit[0].keys, "", fit[0].first.File.Arch
		if named {
			m.selected = fit[0].first.Package
		}
		return nil
	case proven && len(fit) > 1:
		why = fmt.Sprintf("%d of its builds have that timestamp", len(fit))
	case len(names) == 0:
		m.unknownName, why = true, api.NoFileOfName
	case !whole:
		why = "it has too many builds to search without a version"
	case len(fit) > 0:
		why = whyNoBuild(j.crash, packages, len(fit), len(fit))
	case selection == "":
		why = "no good package contains an .exe or .dll with that name and timestamp"
	default:
		why = fmt.Sprintf("none of its builds in %q has that timestamp", selection)
	}
	if len(fit) == 0 {
		if fit, err = j.newestBuilds(m, names); err != nil {
			return err
		}
	}
	for _, b := range fit[:min(len(fit), maxListed)] {
		m.builds = append(m.builds, b.first)
	}
	m.Problem = fmt.Sprintf("the crash identifies the module only by its timestamp %s, and %s", api.Hex(m.Timestamp), why)
	return nil
}

func withStamp(builds []build, stamp uint32) []build {
	return slices.DeleteFunc(slices.Clone(builds), func(b build) bool { return b.stamp != stamp })
}

// buildsWithStamp returns the builds with one of the names and a time stamp. whole is false if there may be more.
func (j *job) buildsWithStamp(ctx context.Context, names []string, stamp uint32) (builds []build, whole bool, err error) {
	for _, name := range names {
		var next catalog.PackageID
		for page := 0; page == 0 || next != ""; page++ {
			if page == maxStampPages || len(builds) > stampPage {
				return builds, false, nil
			}
			var files []view.Build
			files, next, err = j.Catalog.Builds(name, next, stampPage)
			if err = cmp.Or(err, ctx.Err()); err != nil {
				return nil, false, err
			}
			files = slices.DeleteFunc(files, func(f view.Build) bool { return stampOf(f.File) != stamp })
			builds = addBuilds(builds, files, j.crash.System)
		}
	}
	return builds, true, nil
}

// stampOf returns the time stamp of the Windows image that a file is or describes, or 0.
func stampOf(f catalog.File) uint32 {
	if f.Kind != catalog.KindPE && f.Kind != catalog.KindBreakpad || len(f.IDs) == 0 {
		return 0
	}
	id, err := symid.ParseCodeID(f.IDs[0].CodeID)
	if err != nil {
		return 0
	}
	return id.Timestamp
}
