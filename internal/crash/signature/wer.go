package signature

import (
	"maps"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
)

// Windows Error Reporting (WER) and Unreal Engine create one directory per crash, with a report and at most one dump of each kind.

var (
	// werFile captures the directory, the name of a report, and the extension of a dump (in either of two groups).
	werFile      = lazyre.New(`(?i)^(.*[/\\]|)(?:(report\.wer|crashcontext\.runtime-xml)|[^/\\]*\.([mh]dmp)|(?:wer[^/\\]*\.tmp|triagedump|ue4?minidump)\.(dmp))$`)
	werDirectory = lazyre.New(`(?i)(?:^|[/\\])(?:AppCrash|AppHang|(?:Non)?Critical)_[^/\\]*[/\\]$`)
)

const werReport = "report.wer"

// A werCrash lists the files in one crash directory.
type werCrash struct {
	files map[string]string // by kind
	mixed bool              // a kind occurs twice, so the directory contains several crashes
	best  *api.GroupedCrash // the dump with the most reliable signature
}

// skipRedundantWERFiles keeps only the best dump of each crash directory, and moves the directory's other files to all.Skipped.
func skipRedundantWERFiles(all *api.CrashGroups) {
	repeats := map[string]string{} // maps each redundant file to the name of the best dump
	for dir, w := range werDirectories(all) {
		isCrashDirectory := w.files[werReport] != "" || werDirectory().MatchString(dir)
		if w.best == nil || w.mixed || !isCrashDirectory {
			continue
		}
		for _, file := range w.files {
			if file != w.best.File {
				repeats[file] = w.best.File[len(dir):]
			}
		}
	}
	isRepeat := func(f api.UnreadFile) bool { return repeats[f.File] != "" }
	all.Failed = slices.DeleteFunc(slices.Clone(all.Failed), isRepeat)
	all.Skipped = slices.DeleteFunc(slices.Clone(all.Skipped), isRepeat)
	for _, file := range slices.Sorted(maps.Keys(repeats)) {
		all.Skipped = append(all.Skipped, api.UnreadFile{File: file, Problem: "the same crash as " + repeats[file]})
	}
	for i, g := range all.Groups {
		all.Groups[i].Crashes = slices.DeleteFunc(g.Crashes, func(c api.GroupedCrash) bool { return repeats[c.File] != "" })
		all.Crashes -= len(g.Crashes) - len(all.Groups[i].Crashes)
	}
	all.Groups = withoutEmpty(all.Groups)
}

// werDirectories collects the files with WER or Unreal names by directory.
func werDirectories(all *api.CrashGroups) map[string]werCrash {
	dirs := map[string]werCrash{}
	add := func(file string, c *api.GroupedCrash) {
		m := werFile().FindStringSubmatch(file)
		if m == nil {
			return
		}
		dir, isReport := m[1], m[2] != ""
		if c == nil && !isReport { // a corrupt dump remains an error
			return
		}
		w := dirs[dir]
		kind := strings.ToLower(m[3] + m[4])
		if isReport {
			kind = werReport
		}
		if w.files == nil {
			w.files = map[string]string{}
		}
		if !isReport {
			isMoreReliable := w.best == nil || (w.best.Guess != "" && c.Guess == "")
			if isMoreReliable {
				w.best = c
			}
		}
		w.mixed = w.mixed || w.files[kind] != ""
		w.files[kind] = file
		dirs[dir] = w
	}
	for _, g := range all.Groups {
		for i, c := range g.Crashes {
			add(c.File, &g.Crashes[i])
		}
	}
	for _, f := range slices.Concat(all.Failed, all.Skipped) { // the report of a hang has no frame
		add(f.File, nil)
	}
	return dirs
}
