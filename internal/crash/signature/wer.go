package signature

import (
	"maps"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
)

// Windows Error Reporting stores one folder for each crash, with a report and up to one dump of each kind. So does Unreal Engine.

var (
	// werFile has groups for the folder, and for the kinds of files.
	werFile   = lazyre.New(`(?i)^(.*[/\\]|)(?:(report\.wer|crashcontext\.runtime-xml)|[^/\\]*\.([mh]dmp)|(?:wer[^/\\]*\.tmp|triagedump|ue4?minidump)\.(dmp))$`)
	werFolder = lazyre.New(`(?i)(?:^|[/\\])(?:AppCrash|AppHang|(?:Non)?Critical)_[^/\\]*[/\\]$`)
)

const werReport = "report.wer"

// A werCrash has the files of a folder.
type werCrash struct {
	files map[string]string // by kind
	mixed bool              // a kind repeats, so somebody has collected several crashes
	best  *api.GroupedCrash // of the dumps
}

// countFoldersOnce leaves the best dump of each folder of Windows Error Reporting, and lists its other files as skipped.
func countFoldersOnce(all *api.CrashGroups) {
	repeats := map[string]string{} // the best dump, by the other files
	for folder, w := range werFolders(all) {
		if w.best == nil || w.mixed || w.files[werReport] == "" && !werFolder().MatchString(folder) {
			continue
		}
		for _, file := range w.files {
			if file != w.best.File {
				repeats[file] = w.best.File[len(folder):]
			}
		}
	}
	isRepeat := func(f api.UnreadFile) bool { return repeats[f.File] != "" }
	all.Failed, all.Skipped = slices.DeleteFunc(slices.Clone(all.Failed), isRepeat), slices.DeleteFunc(slices.Clone(all.Skipped), isRepeat)
	for _, file := range slices.Sorted(maps.Keys(repeats)) {
		all.Skipped = append(all.Skipped, api.UnreadFile{File: file, Problem: "the same crash as " + repeats[file]})
	}
	for i, g := range all.Groups {
		all.Groups[i].Crashes = slices.DeleteFunc(g.Crashes, func(c api.GroupedCrash) bool { return repeats[c.File] != "" })
		all.Crashes -= len(g.Crashes) - len(all.Groups[i].Crashes)
	}
	all.Groups = withoutEmpty(all.Groups)
}

func werFolders(all *api.CrashGroups) map[string]werCrash {
	folders := map[string]werCrash{}
	add := func(file string, c *api.GroupedCrash) {
		m := werFile().FindStringSubmatch(file)
		if m == nil || c == nil && m[2] == "" { // a damaged dump remains an error
			return
		}
		w, kind := folders[m[1]], strings.ToLower(m[3]+m[4])
		if m[2] != "" {
			kind = werReport
		}
		if w.files == nil {
			w.files = map[string]string{}
		}
		if kind != werReport && (w.best == nil || w.best.Guess != "" && c.Guess == "") {
			w.best = c
		}
		w.mixed = w.mixed || w.files[kind] != ""
		w.files[kind], folders[m[1]] = file, w
	}
	for _, g := range all.Groups {
		for i, c := range g.Crashes {
			add(c.File, &g.Crashes[i])
		}
	}
	for _, f := range slices.Concat(all.Failed, all.Skipped) { // the report of a hang has no frame
		add(f.File, nil)
	}
	return folders
}
