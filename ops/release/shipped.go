package release

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/container"
	"symkeep/internal/files/extract"
	"symkeep/internal/files/walk"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/validate"
	"symkeep/ops"
)

// readShipped returns the programs in paths, and the files that may hide programs. A folder or archive without a program is an
// error, because its build may have failed. Another file, such as the README that dist/* matches, only gets a note.
func readShipped(ctx context.Context, paths, exclude []string, notes io.Writer) (all []catalog.File, err error) {
	report := skipReporter{notes, map[string]bool{}}
	var cabinets msiCabinets
	for _, name := range cabinetsLast(paths) {
		if cabinets.contains(name) {
			continue
		}
		files, err := readPath(ctx, name, exclude, report, &cabinets)
		if err != nil {
			return nil, err
		}
		if all = append(all, files...); len(all) > api.MaxShippedFiles {
			return nil, tooManyFiles(len(all))
		}
	}
	if len(paths) > 0 && len(all) == 0 {
		return nil, nothingToCheck(strings.Join(paths, ", "))
	}
	return append(all, linkedFolders(paths, report.skipped)...), nil
}

// linkedFolders returns the skipped links that lead to a folder outside of paths.
func linkedFolders(paths []string, skipped map[string]bool) (links []catalog.File) {
	if len(skipped) == 0 {
		return nil
	}
	walk.Readable(paths, func(name string, err error) {
		if errors.Is(err, walk.ErrLinkedFolder) && skipped[filepath.Base(name)] {
			links = append(links, unopened(filepath.ToSlash(name), "it is a link to a directory"))
		}
	})
	return links
}

func unopened(name, why string) catalog.File {
	return catalog.File{Path: name, Findings: []catalog.Finding{{Code: "GEN-CONTAINER", Severity: catalog.Error, Message: why}}}
}

func tooManyFiles(n int) error {
	return errmsg.New(ops.ErrUsage, remedy.Say("split the paths across several runs"), "found %d binaries and debug files, but the limit is %d", n, api.MaxShippedFiles)
}

func nothingToCheck(name string) error {
	return errmsg.New(ops.ErrUsage, remedy.Say("specify the binaries that you will ship, or a directory or archive that contains them"), "%s: nothing to check", name)
}

// withUnpacked adds the folder in which Electron keeps the native modules of an asar archive.
func withUnpacked(name string) []string {
	if entries, _ := os.ReadDir(name + ".unpacked"); len(entries) > 0 && filepath.Ext(name) == ".asar" {
		return []string{name, name + ".unpacked"}
	}
	return []string{name}
}

// lackingUnpacked returns the asar archives whose folder has none of the scanned files. Single files may be missing, because builds
// delete the modules of other platforms from that folder.
func lackingUnpacked(archives []string, scanned []agent.File) (files []catalog.File) {
	found := map[string]bool{}
	for _, f := range scanned {
		for dir := f.Path; strings.Contains(dir, ".unpacked/"); found[dir] = true {
			dir = dir[:strings.LastIndex(dir, ".unpacked/")]
		}
	}
	for _, name := range archives {
		if !found[name] {
			files = append(files, unopened(name, "some of its files are in the directory "+path.Base(name)+".unpacked, which is missing or empty"))
		}
	}
	return files
}

func readPath(ctx context.Context, name string, exclude []string, report skipReporter, cabinets *msiCabinets) (files []catalog.File, err error) {
	dir, paths := extract.NewShipped(), withUnpacked(name)
	defer dir.Close()
	scanned, err := agent.Scan(ctx, agent.Config{Paths: paths, Exclude: exclude, SkipIgnored: true}, dir, report)
	if err != nil && len(scanned) == 0 { // with files, the error says that a push of them would be empty or too large
		return nil, err
	}
	*cabinets = append(*cabinets, dir.MSICabinets()...)
	scanned, err = cabinets.removeFrom(scanned, name, exclude)
	if err != nil {
		return nil, err
	}
	if len(paths) == 1 { // otherwise withUnpacked has found the folder
		files = lackingUnpacked(dir.SplitArchives(), scanned)
	}
	var subjects []validate.File
	launchers := 0
	for _, f := range scanned {
		subject := validate.File{No: len(subjects), Path: f.Path, Size: f.Size, SHA256: f.SHA256, Archive: f.Archive}
		subject.Open = func() (validate.ReaderAtCloser, error) { return os.Open(f.Local) }
		switch {
		case f.Archive != nil && !errors.Is(f.Archive, validate.ErrNoSymbols):
			files = append(files, unopened(f.Path, errmsg.Line(f.Archive)))
		case f.Archive != nil && hasExt(f.Path, ".msi"):
			files = append(files, unopened(f.Path, "it contains no binaries, so it may be a wrapper around another installer"))
		case isPyInstallerLauncher(f):
			launchers++
			report.Report(agent.Event{Event: agent.EventSkipped, Path: f.Path, Message: "the PyInstaller launcher needs no symbols"})
		case !f.Ignored && !validate.Ignored(subject, f.Identity):
			subjects = append(subjects, subject)
		}
	}
	if len(files)+len(subjects) == 0 {
		if len(scanned) != 1 || !scanned[0].Explicit || scanned[0].Archive != nil || scanned[0].Identity.Class == validate.ClassDisguise {
			return nil, nothingToCheck(name)
		}
		if launchers == 0 {
			report.Report(agent.Event{Event: agent.EventSkipped, Path: name, Message: "it is not a binary"})
		}
		return nil, nil
	}
	if len(subjects) > api.MaxShippedFiles {
		return nil, tooManyFiles(len(subjects))
	}
	found, err := validate.Package(ctx, subjects, validate.Options{})
	for i, r := range found.Files {
		files = append(files, shippedFile(subjects[i], r))
	}
	return files, err
}

// isPyInstallerLauncher is false for a file that can't be read, so that the validation reports the error.
func isPyInstallerLauncher(f agent.File) bool {
	if f.Ignored {
		return false
	}
	file, err := os.Open(f.Local)
	if err != nil {
		return false
	}
	defer file.Close()
	found, err := container.IsPyInstallerLauncher(file, f.Size)
	return found && err == nil
}

// shippedFile returns the facts that a node reads.
func shippedFile(f validate.File, r catalog.FileReport) catalog.File {
	file := catalog.File{Path: f.Path, SHA256: f.SHA256, Kind: r.Kind, Arch: r.Arch, IDs: r.IDs, Quality: r.Quality, Coverage: r.Coverage}
	if len(r.Keys) > 0 {
		file.Keys = append(file.Keys, r.Keys[0].Key)
	}
	for _, x := range r.Findings {
		hasNoCode := x.Reason() == catalog.ReasonNoCode
		_, _, namesPDB := x.MissingPDB()
		namesDebugFile := namesPDB || x.Code == "ELF-DLINK-MISSING"
		if !hasNoCode && !namesDebugFile {
			x.Message, x.Links, x.Facts = "", catalog.FindingLinks{}, catalog.FindingFacts{}
		}
		if x.Severity != catalog.Info || hasNoCode {
			file.Findings = append(file.Findings, x)
		}
	}
	return file
}

// A skipReporter prints the files that a scan skips.
type skipReporter struct {
	w       io.Writer
	skipped map[string]bool // base names; excluded files are not among them
}

// Report implements agent.Reporter.
func (r skipReporter) Report(e agent.Event) {
	if e.Event == agent.EventSkipped {
		r.skipped[path.Base(e.Path)] = true
		render.Wrap(r.w, "note: ", fmt.Sprintf("skipped %s: %s", e.Path, e.Message))
	}
}
