package fetch

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/crash/loaded"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
	"symkeep/internal/sys/lazyre"
	"symkeep/internal/sys/localpath"
	"symkeep/ops"
)

// maxSummaryLines limits the lines about missing files.
const maxSummaryLines = 5

var loginForSources = remedy.Say("run `symkeep login` with a token that may read source files")

// A sessionSummary tells the user, after the debugger has exited, which of the team's files it didn't get.
type sessionSummary struct {
	env     ops.Env
	relay   *relay
	modules []*module // of the dump
	command []string  // that the user has passed
}

func (s sessionSummary) print(ctx context.Context) {
	problems, served := s.relay.journal.results()
	var misses, failures []problem
	for _, p := range problems {
		switch m := s.moduleOf(p.key); {
		case m != nil && m.foreign:
		case m == nil && s.modules != nil && p.key.Kind == symid.KindBuildID: // the vDSO, or a dwz file that its module reports
		case isDefiniteMiss(p.err):
			misses = append(misses, p)
		default:
			failures = append(failures, p)
		}
	}
	s.printFailures(failures)
	lines, others := s.describeMisses(ctx, misses)
	lines = append(s.describeModules(), lines...)
	if more := len(lines) - maxSummaryLines; more > 1 {
		lines = append(lines[:maxSummaryLines], fmt.Sprintf("%d more modules lack files", more))
	}
	for _, line := range lines {
		render.Wrap(s.env.Stderr, "warning: ", line)
	}
	wasRefused := func(m *module) bool { return !m.foreign && m.Missing[0].isRefusal }
	if slices.ContainsFunc(incomplete(s.modules), wasRefused) {
		render.Wrap(s.env.Stderr, "hint: ", loginForSources.Text)
	}
	if others > 0 && served == 0 && len(lines) == 0 && s.modules == nil {
		render.Wrap(s.env.Stderr, "note: ", "the server has none of the files that were requested, which is normal for system libraries")
	}
}

func (s sessionSummary) moduleOf(k symid.Key) *module {
	for _, m := range s.modules {
		if slices.ContainsFunc(m.keys(), func(own symid.Key) bool { return own.ID == k.ID }) {
			return m
		}
	}
	return nil
}

// printFailures prints one warning for each kind of error other than a miss.
func (s sessionSummary) printFailures(failures []problem) {
	var embedded, refused, broken []problem
	for _, p := range failures {
		switch invalid, isInvalid := errors.AsType[api.TokenError](p.err); {
		case isInvalid:
			refused = append(refused, problem{p.key, errmsg.Advise(invalid, remedy.Say("run `symkeep login` with a valid token"))})
		case errors.Is(p.err, api.ErrEmbedsSource):
			embedded = append(embedded, problem{p.key, errmsg.New(nil, loginForSources, "%w", api.ErrEmbedsSource)})
		case errors.Is(p.err, api.ErrRefused):
			refused = append(refused, p)
		default:
			broken = append(broken, p)
		}
	}
	warn := func(what string, group []problem) {
		if len(group) == 0 {
			return
		}
		files := fileOf(group[0].key)
		if len(group) > 1 {
			files += " and " + render.Count(len(group)-1, "other file")
		}
		s.env.PrintError("warning: ", fmt.Errorf("%s %s: %w", what, files, group[0].err))
	}
	warn("the server refused", embedded)
	warn("the server refused", refused)
	warn("could not download", broken)
}

// fileOf returns a name for the file with a key. Debuggers request ELF files only by their build ID.
func fileOf(k symid.Key) string {
	return cmp.Or(k.Name, "build ID "+hex.EncodeToString([]byte(k.ID)))
}

// describeModules returns a line for each of the team's modules in the dump that lacks files.
func (s sessionSummary) describeModules() (lines []string) {
	for _, m := range incomplete(s.modules) {
		if m.foreign {
			continue
		}
		row := lackRows(m)[0]
		what, why := row[1], row[2]
		if m.Missing[0].isMiss {
			why = cmp.Or(m.why, why)
		}
		lines = append(lines, fmt.Sprintf("%s lacks its %s: %s", m.Name, what, why))
	}
	return lines
}

// A missedModule is a binary for which the debugger has requested files that the server doesn't have.
type missedModule struct {
	dumps.Module
	isOwn      bool // without asking the server
	lacksFiles bool // other than sources
	sources    []string
}

// describeMisses returns a line for each of the team's binaries that had a miss, and counts the other binaries.
func (s sessionSummary) describeMisses(ctx context.Context, misses []problem) (lines []string, others int) {
	missed := s.groupMisses(misses)
	if len(missed) == 0 {
		return nil, 0
	}
	var asked []dumps.Module
	for _, m := range missed {
		asked = append(asked, m.Module)
	}
	reports, explained := make([]api.ModuleReport, len(asked)), false
	if from, err := s.relay.uplink.source(ctx); err == nil {
		reports, err = from.explain(ctx, asked)
		explained = err == nil
	}
	for i, m := range missed {
		pushedName, isKnown := knownAs(reports[i])
		if reports[i].Vendor || !m.isOwn && !isKnown {
			others++
			continue
		}
		name := cmp.Or(m.Name, pushedName, fileOf(m.Keys[0]))
		why := reasonNotFound
		if explained {
			why = cmp.Or(reasonOf(reports[i]), why)
		}
		if m.lacksFiles {
			lines = append(lines, name+" lacks files: "+why)
		} else {
			lines = append(lines, fmt.Sprintf("%s lacks the source code of %s: it was not pushed with --sources", name, render.FirstNames(m.sources)))
		}
	}
	return lines, others
}

// knownAs reports whether a package has, or had, a module or another build of it. The name may be empty.
func knownAs(report api.ModuleReport) (name string, isKnown bool) {
	for _, k := range report.Keys {
		switch {
		case len(k.Found) > 0:
			return symid.BaseName(k.Found[0].Path), true
		case len(k.Near) > 0:
			return "", true
		}
	}
	return "", false
}

// toolchainSource matches the paths of source files that come with the system or a compiler, which nobody pushes.
var toolchainSource = lazyre.New(`^/(?:usr/include|usr/lib|rustc)/`)

func (s sessionSummary) groupMisses(misses []problem) (missed []*missedModule) {
	var local map[string]string
	byID := map[string]*missedModule{}
	for _, p := range misses {
		k := p.key
		isSource := k.Kind == symid.KindSource
		if isSource && toolchainSource().MatchString(k.Name) {
			continue
		}
		m := byID[k.ID]
		if m == nil {
			if local == nil {
				local = binariesOf(s.command)
			}
			m = &missedModule{Module: dumps.Module{Name: local[k.ID]}, isOwn: local[k.ID] != ""}
			if inDump := s.moduleOf(k); inDump != nil {
				m.Name, m.isOwn = inDump.Name, true
			}
			if !isSource {
				m.Name = cmp.Or(m.Name, k.Name)
			}
			byID[k.ID] = m
			missed = append(missed, m)
		}
		role := api.KeyDebug
		switch {
		case isSource:
			m.sources = append(m.sources, k.Name)
			k = symid.BuildIDKey(symid.BuildID(k.ID), symid.Debuginfo, "")
		case k.Kind == symid.KindPE, k.Artifact == symid.Executable:
			role = api.KeyImage
		}
		m.lacksFiles = m.lacksFiles || !isSource
		if !slices.Contains(m.Roles, role) {
			m.Roles, m.Keys = append(m.Roles, role), append(m.Keys, k)
		}
	}
	return missed
}

// maxSiblings limits how many libraries next to a program binariesOf reads.
const maxSiblings = 100

var libraryName = lazyre.New(`(?i)\.(?:so(?:\.[\d.]+)?|dll|dylib)$`)

// binariesOf returns the names of the programs in a command line, and of the libraries next to them, by their IDs. A request doesn't
// say whose file it is for, but these are the ones that the user is working on.
func binariesOf(command []string) map[string]string {
	names := map[string]string{}
	add := func(path string) (isBinary bool) {
		if info, err := os.Stat(path); err != nil || !localpath.IsFile(info) {
			return false
		}
		f, err := inspect(path)
		if err != nil || !f.image {
			return false
		}
		for _, m := range programModules(f) {
			for _, k := range m.debug {
				names[k.ID] = m.Name
			}
		}
		return true
	}
	for _, arg := range command[min(1, len(command)):] {
		path, err := filepath.Abs(arg)
		isInstalled := loaded.IsVendorPath(path) || strings.HasPrefix(path, "/usr/bin/") || strings.HasPrefix(path, "/bin/")
		if err != nil || isInstalled || !add(path) {
			continue
		}
		siblings, _ := os.ReadDir(filepath.Dir(path)) // the names are only for the summary
		siblings = slices.DeleteFunc(siblings, func(e os.DirEntry) bool { return !libraryName().MatchString(e.Name()) })
		for _, library := range siblings[:min(len(siblings), maxSiblings)] {
			add(filepath.Join(filepath.Dir(path), library.Name()))
		}
	}
	return names
}
