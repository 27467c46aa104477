package agent

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/files/extract"
	"symkeep/internal/render"
)

// reportImages says for each container image among the members of an archive which binaries count as system files.
func reportImages(members []extract.File, report Reporter) {
	byImage := map[string][]extract.File{}
	for _, m := range members {
		if m.Image != "" && !m.Ignored {
			byImage[m.Image] = append(byImage[m.Image], m)
		}
	}
	for _, image := range slices.Sorted(maps.Keys(byImage)) {
		report.Report(imageEvent(image, byImage[image]))
	}
}

func imageEvent(image string, files []extract.File) Event {
	var own, guessed []string
	known, packages := 0, map[string]bool{}
	for _, f := range files {
		switch {
		case f.SystemPackage != "":
			known++
			packages[f.SystemPackage] = true
		case catalog.IsSystemFile(f.Path):
			guessed = append(guessed, path.Base(f.Path))
		default:
			own = append(own, strings.TrimPrefix(f.Path, image))
		}
	}
	var parts []string
	switch {
	case known > 0:
		parts = append(parts, fmt.Sprintf("%s from %s of the distribution (%s)",
			render.Count(known, "system file"), render.Count(len(packages), "package"), firstSorted(slices.Collect(maps.Keys(packages)))))
	case len(guessed) > 0:
		parts = append(parts, fmt.Sprintf("%s, guessed by name because the image has no checksums (%s)",
			render.Count(len(guessed), "system file"), firstSorted(guessed)))
	default:
		parts = append(parts, "no system files")
	}
	if len(own) > 0 {
		parts = append(parts, fmt.Sprintf("%s of your own (%s)", render.Count(len(own), "file"), firstSorted(own)))
	}
	return Event{Event: EventImage, Path: image, Files: known + len(guessed), Message: strings.Join(parts, ", and ")}
}

func firstSorted(names []string) string {
	slices.Sort(names)
	return render.FirstNames(names)
}
