package retention

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
)

// A file is one file of a module, as a build pushes it.
type file struct {
	name, source string
	bytes        []byte
}

// A module is a program with its debug files. The files are real ones with changed ids.
type module struct {
	files map[string]file // by role, such as "stripped"
	paths []string        // that debuggers request for the module
	dwz   *module         // that its debug information needs
}

// fixture returns a test file of a parser, in which the first bytes of each id are replaced. ids are pairs of the old and the new
// id, in hex.
func fixture(t testing.TB, path, name string, ids ...string) file {
	t.Helper()
	b, err := os.ReadFile("../../../../internal/" + path)
	if err != nil {
		t.Fatal(err)
	}
	for pair := range slices.Chunk(ids, 2) {
		old, _ := hex.DecodeString(pair[0])
		id, _ := hex.DecodeString(pair[1])
		if !bytes.Contains(b, old) {
			t.Fatalf("%s does not have the id %s", path, pair[0])
		}
		b = bytes.ReplaceAll(b, old, id)
	}
	return file{name: name, bytes: b}
}

// idOf returns an id of some bytes in hex, which differs for each name.
func idOf(name string, size int) string {
	sum := sha256.Sum256([]byte(name))
	return hex.EncodeToString(sum[:size])
}

func buildIDPaths(id string, artifacts ...string) (paths []string) {
	for _, a := range artifacts {
		paths = append(paths, "buildid/"+id+"/"+a)
	}
	return paths
}

// breakpadOf returns the Breakpad text of a module, and its lookup path.
func breakpadOf(system, name string, id symid.DebugID) (file, string) {
	text := fmt.Sprintf("MODULE %s x86_64 %s %s\nFILE 0 a.c\nFUNC 1000 10 0 main\n1000 10 1 0\n", system, id, name)
	return file{name: symid.SymStem(name) + ".sym", bytes: []byte(text)}, symid.BreakpadKey(name, id).Paths()[0]
}

func elfModule(t testing.TB, name string) *module {
	const dir, old = "symfile/elf/testdata/", "73a9d786065a824045e602818939a32deb15d8a7"
	id := idOf(name, 20)
	raw, _ := hex.DecodeString(id)
	text, textPath := breakpadOf("Linux", name, symid.DebugID{GUID: symid.GUIDFromLE(raw)})
	source := fixture(t, dir+"tiny.c", validate.SourcePath("/src/tiny.c"))
	source.source = "/src/tiny.c"
	return &module{
		files: map[string]file{
			"stripped": fixture(t, dir+"tiny.stripped", name, old, id), "debug": fixture(t, dir+"tiny.debug", name+".debug", old, id),
			"whole": fixture(t, dir+"tiny.so", name, old, id), "text": text, "source": source,
		},
		paths: append(buildIDPaths(id, "executable", "debuginfo", "source/src/tiny.c"), textPath),
	}
}

// dwzModule returns a program and the dwz file that it needs.
func dwzModule(t testing.TB, name, common string) *module {
	const dir, old, oldCommon = "symfile/elf/testdata/", "8d9f2054250df54bbebc79b4945378ea12fc1e74", "b05f51f740261fc78c9c8ddc9ec42bf5ffa59036"
	id, commonID := idOf(name, 20), idOf(common, 20)
	return &module{
		files: map[string]file{"whole": fixture(t, dir+"sup.so", name, old, id, oldCommon, commonID)},
		paths: buildIDPaths(id, "executable", "debuginfo"),
		dwz:   &module{files: map[string]file{"debug": fixture(t, dir+"sup.dwz", common, oldCommon, commonID)}, paths: buildIDPaths(commonID, "debuginfo")},
	}
}

func dwpModule(t testing.TB, name string) *module {
	const dir, old = "symfile/elf/testdata/", "6e36cc79881f76669f0ee063210c42085bf861c0"
	const oldUnit = "e5ea86664468f204"
	id, unit := idOf(name, 20), oldUnit[:2]+idOf(name+" unit", 7) // the first byte selects the slot in the index of the dwp file
	return &module{
		files: map[string]file{"whole": fixture(t, dir+"split5.so", name, old, id, oldUnit, unit), "dwp": fixture(t, dir+"split5.dwp", name+".dwp", oldUnit, unit)},
		paths: append(buildIDPaths(id, "executable"), symid.StoreKey(name+".dwp", id).Paths()[0]),
	}
}

func machOModule(t testing.TB, name string) *module {
	const dir, old = "symfile/macho/testdata/", "4c4c44a655553144a1727565c1b60d2a"
	id := idOf(name, 16)
	uuid, _ := symid.ParseGUID(id)
	text, textPath := breakpadOf("mac", name, symid.DebugID{GUID: uuid})
	return &module{
		files: map[string]file{"stripped": fixture(t, dir+"demo", name, old, id), "debug": fixture(t, dir+"demo.dwarf", name+".dwarf", old, id), "text": text},
		paths: []string{symid.MachOKey(uuid, symid.Executable, name).Paths()[0], symid.MachOKey(uuid, symid.Debuginfo, name).Paths()[0], textPath},
	}
}

func peModule(t testing.TB, name string) *module {
	const dir, old = "validate/testdata/windows/", "88f7fc6f5ef618954c4c44205044422e"
	id := idOf(name, 16)
	raw, _ := hex.DecodeString(id)
	debugID := symid.DebugID{GUID: symid.GUIDFromLE(raw), Age: 1}
	image := fixture(t, dir+"app.exe", name+".exe", old, id)
	copy(timestampOf(image), raw)
	text, textPath := breakpadOf("windows", "app.pdb", debugID)
	m := &module{
		files: map[string]file{"stripped": image, "debug": fixture(t, dir+"app.pdb", "app.pdb", old, id), "text": text},
		paths: []string{symid.PDBKey("app.pdb", debugID).Paths()[0], textPath},
	}
	m.paths = append(m.paths, check(t, []file{image}).Files[0].Keys[0].Key.Paths()[0])
	return m
}

func timestampOf(image file) []byte {
	return image.bytes[bytes.Index(image.bytes, []byte("PE\x00\x00")):][8:12]
}

// twoSources returns a program with the source files "source" and "second".
func twoSources(t testing.TB, name string) *module {
	m, id := elfModule(t, name), idOf(name, 20)
	m.files = map[string]file{
		"whole":  fixture(t, "symfile/elf/testdata/tiny.ko", name+".ko", "7f6206e2ef8ec0a25292e15f93bcf5eb39d00c88", id),
		"source": m.files["source"], "second": {name: validate.SourcePath("/src/other.c"), source: "/src/other.c", bytes: []byte("int other;")},
	}
	m.paths = append(m.paths, buildIDPaths(id, "source/src/other.c")...)
	return m
}

type nopCloser struct{ io.ReaderAt }

func (nopCloser) Close() error { return nil }

// check validates files as a node does. It accepts files whose dwz or dwp file is not in the package.
func check(t testing.TB, files []file) validate.Report {
	t.Helper()
	var in []validate.File
	for no, f := range files {
		in = append(in, validate.File{No: no, Path: f.name, Source: f.source, Size: int64(len(f.bytes)), SHA256: sha256.Sum256(f.bytes), Explicit: true,
			Open: func() (validate.ReaderAtCloser, error) { return nopCloser{bytes.NewReader(f.bytes)}, nil }})
	}
	report, err := validate.Package(t.Context(), in, validate.Options{Policy: catalog.Policy{Allow: []string{catalog.CodeAltLink, "ELF-DWO"}}})
	if err != nil {
		t.Fatal(err)
	}
	return report
}

// A history is a catalog, with what a test knows about its packages. It runs in virtual time.
type history struct {
	*Service
	t       *testing.T
	c       *clustertest.Cluster
	modules map[catalog.PackageID][]*module

	withoutBuildIDKeys bool   // records files as early versions recorded PE images
	beforeVerdict      func() // is called while a package is being validated
}

func newHistory(t *testing.T) *history { return newHistoryAt(t, raftfsm.MaxFeature) }

func newHistoryAt(t *testing.T, level int) *history {
	c := clustertest.NewAt(t, level)
	return &history{Service: New(c.FSM, c, nil, slog.New(slog.DiscardHandler)), t: t, c: c, modules: map[catalog.PackageID][]*module{}}
}

// A part names files of a module by their roles, separated by blanks.
type part struct {
	*module
	roles string
}

// push adds a package of the product app. labels have the form KEY=VALUE. The package may fail.
func (h *history) push(version string, labels []string, parts ...part) catalog.PackageID {
	h.t.Helper()
	return h.pushProduct("app", version, labels, parts...)
}

func (h *history) pushProduct(product, version string, labels []string, parts ...part) catalog.PackageID {
	h.t.Helper()
	time.Sleep(time.Second) // so that ids are in the order of the pushes
	id := catalog.NewPackageID(time.Now())
	open := raftfsm.OpenPackage{ID: id, IdempotencyKey: string(id), Product: product, Version: version, Labels: map[string]string{}, LeaseMillis: 1000}
	for _, l := range labels {
		k, v, _ := strings.Cut(l, "=")
		if k == "checkout" { // the commit that the CLI has read from Git
			open.Origin = &catalog.Origin{Commit: v}
			continue
		}
		if k == "tags" { // all tags of the commit, the label first
			tags := strings.Split(v, ",")
			k, v, open.CommitTags = catalog.LabelTag, tags[0], catalog.CommitTags{OtherTags: tags[1:], TagsComplete: true}
		}
		open.Labels[k] = v
	}
	var files []file
	for i, p := range parts {
		h.modules[id] = append(h.modules[id], p.module)
		for role := range strings.FieldsSeq(p.roles) {
			f := p.files[role]
			if f.source == "" {
				f.name = fmt.Sprintf("%d/%s", i, f.name)
			}
			files = append(files, f)
		}
	}
	h.c.Apply(open)
	h.record(id, files)
	return id
}

// record adds the files of an open package, and their verdict.
func (h *history) record(id catalog.PackageID, files []file) {
	h.t.Helper()
	report := check(h.t, files)
	add, put, lists := raftfsm.AddFiles{Package: id}, raftfsm.PutReceipts{}, raftfsm.AddFindingLists{Package: id}
	for no, f := range files {
		d, size := catalog.Digest(sha256.Sum256(f.bytes)), int64(len(f.bytes))
		add.Files = append(add.Files, raftfsm.FileEntry{Path: f.name, Source: f.source, Size: size, SHA256: d})
		put.Receipts = append(put.Receipts, catalog.Receipt{Digest: d, RawSize: size, Holders: []catalog.NodeID{clustertest.Self, clustertest.Away},
			Packed: catalog.Packed{SHA256: d, Size: size, Container: catalog.ContainerCab}})
		if h.withoutBuildIDKeys {
			report.Files[no].Keys = slices.DeleteFunc(report.Files[no].Keys, func(k catalog.RankedKey) bool { return k.Key.Kind == symid.KindBuildID })
		}
		if !h.fsm.Raised() {
			catalog.DropLayouts(report.Files[no].Findings)
		}
		if h.fsm.FeatureLevel() < 19 { // old versions stored only the message
			for i := range report.Files[no].Findings {
				f := &report.Files[no].Findings[i]
				f.Facts, f.Links, f.MissingSources = catalog.FindingFacts{}, catalog.FindingLinks{}, ""
			}
		}
		if r := &report.Files[no]; len(r.Findings) > 0 {
			lists.Lists, r.Findings = append(lists.Lists, raftfsm.FindingList{File: no, Findings: r.Findings}), nil
		}
	}
	h.c.Apply(add)
	h.c.Apply(put)
	h.c.Apply(raftfsm.CommitPackage{Package: id, Files: len(files)})
	lists.Token = h.c.Apply(raftfsm.ClaimValidation{Package: id, Node: clustertest.Self}).Index
	if len(lists.Lists) > 0 {
		h.c.Apply(lists)
	}
	if !h.c.FSM.Raised() { // as the validator does
		for i := range report.Files {
			report.Files[i] = report.Files[i].WithoutExtensions()
		}
	}
	h.c.Apply(raftfsm.AddKeys{Package: id, Token: lists.Token, Reports: report.Files})
	if h.beforeVerdict != nil {
		h.beforeVerdict()
	}
	h.c.Apply(raftfsm.RecordVerdict{Package: id, Token: lists.Token, Files: len(files), Findings: report.Findings})
}

func (h *history) setRules(rules ...string) api.Retention {
	h.t.Helper()
	r, err := h.SetRetention(h.t.Context(), api.RetentionRequest{Rules: &rules})
	if err != nil {
		h.t.Fatal(err)
	}
	return r
}

func (h *history) preview() api.RetentionPreview {
	h.t.Helper()
	p, err := h.PreviewRetention(h.t.Context(), api.RetentionRequest{})
	if err != nil {
		h.t.Fatal(err)
	}
	return p
}

func (h *history) isGood(id catalog.PackageID) bool {
	h.t.Helper()
	p, err := h.fsm.Package(id)
	if err != nil {
		h.t.Fatal(err)
	}
	return p.State == catalog.StateGood
}

// gets returns what a debugger gets for the modules of a package: lookup paths, and paths with a quality.
func (h *history) gets(id catalog.PackageID) (got []string) {
	h.t.Helper()
	for _, m := range h.modules[id] {
		paths := m.paths
		if m.dwz != nil {
			paths = slices.Concat(paths, m.dwz.paths)
		}
		for _, path := range paths {
			got = append(got, h.get(path)...)
		}
	}
	return got
}

func (h *history) get(path string) []string {
	h.t.Helper()
	l, err := symid.ParseLookup(path)
	if err != nil {
		h.t.Fatal(err)
	}
	c, found, err := h.fsm.Find(l.Keys)
	if err != nil {
		h.t.Fatal(err)
	}
	if !found {
		return nil
	}
	f, err := h.fsm.File(c.Package, c.File)
	if err != nil {
		h.t.Fatal(err)
	}
	if slices.Contains(f.Quality, catalog.QualityLines) && !strings.HasSuffix(path, "/executable") { // debuggers request lines as debuginfo
		return []string{path, path + " with lines"}
	}
	return []string{path}
}
