package releases

import (
	"cmp"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/symfile"
	"symkeep/internal/sys/numbering"
	"symkeep/raftfsm"
)

// Systems that the format of a file implies.
const (
	windows     = "Windows"
	linux       = "Linux"
	macOS       = "macOS"
	dotNET      = ".NET"
	webAssembly = "WebAssembly"
)

// A platform is a system and an architecture. Each is empty if it is not known.
type platform struct{ system, arch string }

// microcontrollers names the ELF machines that don't run Linux. The catalog stores their numbers.
var microcontrollers = map[string]string{
	"0x2c": "TriCore", "0x53": "AVR", "0x69": "MSP430", "0x89": "VideoCore", "0x8d": "C2000", "0x90": "PRU", "0xad": "RX", "0xc5": "RL78",
}

func (p platform) String() string {
	if name := microcontrollers[p.arch]; name != "" {
		return name
	}
	if p.system == webAssembly || p.arch == symfile.ArchAnyCPU {
		return p.system
	}
	return strings.TrimSpace(p.system + " " + p.arch)
}

// currentName converts a platform from a stored acceptance, which may be a microcontroller under a name such as "Linux 0x53".
func currentName(stored string) string {
	return cmp.Or(microcontrollers[strings.TrimPrefix(stored, linux+" ")], stored)
}

// mayBe reports whether the known parts of p are those of o.
func (p platform) mayBe(o platform) bool {
	system := p.system == "" || p.system == o.system || p.system == windows && o.system == dotNET // both have DLLs and PDBs
	return system && (p.arch == "" || p.arch == o.arch)
}

// sampledFiles is how many files of each kind and architecture Platforms reads.
const sampledFiles = 16

// Platforms returns the platforms of a package for a list, in order.
func Platforms(fsm *raftfsm.FSM, p catalog.Package) ([]string, error) {
	files, err := fsm.SymbolFiles(p.ID, sampledFiles)
	return platformsOf(newContent(p, files).programs()), err
}

// platformsOf omits "Windows" beside "Windows x64".
func platformsOf(programs []*program) (names []string) {
	set := map[platform]bool{}
	for _, g := range programs {
		set[g.platform] = true
	}
	delete(set, platform{})
	all := slices.Collect(maps.Keys(set))
	for _, p := range all {
		if p.system != "" && p.arch != "" || !slices.ContainsFunc(all, func(o platform) bool { return o != p && p.mayBe(o) }) {
			names = append(names, p.String())
		}
	}
	slices.Sort(names)
	return names
}

var systemOfKind = map[catalog.FileKind]string{
	catalog.KindPE: windows, catalog.KindPDB: windows, catalog.KindPortablePDB: dotNET,
	catalog.KindELF: linux, catalog.KindMachO: macOS, catalog.KindWasm: webAssembly,
}

var systemOfExtension = map[string]string{
	".exe": windows, ".dll": windows, ".sys": windows, ".pdb": windows, ".so": linux, ".debug": linux, ".dylib": macOS, ".wasm": webAssembly,
}

// systemOf returns the system that the format implies, or else the name or the ids of a file.
func systemOf(kind catalog.FileKind, name string, ids catalog.IDs) string {
	system := cmp.Or(systemOfKind[kind], systemOfExtension[strings.ToLower(path.Ext(name))])
	switch {
	case ids.Arch == symfile.ArchAnyCPU:
		return dotNET
	case system != "" || ids.CodeID == "":
		return system
	case strings.EqualFold(ids.CodeID+"0", ids.DebugID): // a UUID; the bytes of a build id are swapped
		return macOS
	}
	return linux
}

// relatives has the systems that use the format of Linux or macOS, by the words that reveal them. See system.go for the files
// that name their system.
var relatives = map[string]map[string]string{
	linux: {
		"android": "Android", "apk": "Android", "aab": "Android", "aar": "Android", "jnilibs": "Android", "v8a": "Android", "armeabi": "Android",
		"freebsd": "FreeBSD", "musl": "Linux musl", "alpine": "Linux musl",
	},
	macOS: {
		"ios": "iOS", "ipa": "iOS", "iphoneos": "iOS", "iphonesimulator": "iOS simulator",
		"tvos": "tvOS", "appletvos": "tvOS", "watchos": "watchOS", "visionos": "visionOS", "xros": "visionOS",
	},
}

// flatApp matches the folders of an app for iOS. An app for macOS has them below Contents.
var flatApp = regexp.MustCompile(`\.app(/frameworks(/|$)|$)`)

// relativeOf returns the system that the last revealing word of a text names, or an empty text.
func relativeOf(system, text string) (relative string) {
	if relatives[system] == nil {
		return ""
	}
	text = strings.ToLower(text)
	if system == macOS && flatApp.MatchString(text) {
		relative = "iOS"
	}
	for _, word := range numbering.Words(text) {
		relative = cmp.Or(relatives[system][word], relative)
		if word == "simulator" && relative == "iOS" {
			relative += " simulator"
		}
	}
	return relative
}

// refineSystems tells Android from Linux, and iOS from macOS, by the folders of the files and the labels of their package.
func refineSystems(parts []part, labels map[string]string) {
	label := labels["target"] + " " + labels["platform"] + " " + labels["os"]
	android := map[string]bool{} // folders that have a folder for each ABI
	for i := range parts {
		p, dir := &parts[i], path.Dir(parts[i].path)
		p.system = cmp.Or(relativeOf(p.system, label), relativeOf(p.system, dir), p.system)
		if abi := path.Base(dir); abi == "arm64-v8a" || abi == "armeabi-v7a" {
			android[path.Dir(dir)] = true
		}
	}
	for i := range parts {
		p, dir := &parts[i], path.Dir(parts[i].path)
		if abi := path.Base(dir); p.system == linux && (abi == "x86" || abi == "x86_64") && android[path.Dir(dir)] {
			p.system = "Android"
		}
	}
}

// variantText returns a text such as " with edition=pro", or "" for no labels.
func variantText(labels map[string]string) string {
	if len(labels) == 0 {
		return ""
	}
	return " with " + strings.Join(render.Pairs(labels), ", ")
}

// sameVariant reports whether no label shows that two packages come from different jobs.
func (c *content) sameVariant(o *content) bool { return catalog.MayBeSameJob(c.variant, o.variant) }

// otherJob reports whether a CI system has given the jobs of two packages different names.
func (c *content) otherJob(o *content) bool { return c.job != o.job && c.job != "" && o.job != "" }

// sameRun reports whether two packages are from one attempt of a workflow, so that neither repeats the other.
func (c *content) sameRun(o *content) bool { return c.run == o.run && c.run != "" }
