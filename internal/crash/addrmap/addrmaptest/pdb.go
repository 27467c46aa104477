package addrmaptest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"symkeep/internal/crash/addrmap"
	"symkeep/internal/symfile/msvc"
	"symkeep/internal/symfile/pdb"
)

// PeersDiffer is the Difference.What of an address at which symbolic does not confirm the lines of samply. samply gives padding to
// the function before it, a function without lines gets the last line of another one, and folded functions swap their lines.
const PeersDiffer = "peers differ"

// PDBPeers has the paths of the programs that ComparePDB runs.
type PDBPeers struct {
	Samply string
	Python string // with the package symbolic
}

// ComparePDB is Compare for the PDB at path, with samply as the other side. The addresses are spread over the code that modules
// have contributed to the image.
func ComparePDB(ctx context.Context, peers PDBPeers, path string, x *addrmap.Index, n int) (Agreement, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return Agreement{}, err
	}
	f, err := pdb.Open(bytes.NewReader(content), int64(len(content)))
	if err != nil {
		return Agreement{}, fmt.Errorf("%s: %w", path, err)
	}
	code, err := f.Code()
	if err != nil {
		return Agreement{}, fmt.Errorf("%s: %w", path, err)
	}
	addresses, err := spread(code, n)
	if err != nil {
		return Agreement{}, fmt.Errorf("%s: %w", path, err)
	}
	s, err := StartSamply(ctx, peers.Samply, filepath.Dir(path))
	if err != nil {
		return Agreement{}, fmt.Errorf("%s: %w", peers.Samply, err)
	}
	defer s.Stop()
	a, err := compareWithSamply(ctx, s, [2]string{filepath.Base(path), f.DebugID().String()}, x, addresses)
	if err != nil {
		return Agreement{}, fmt.Errorf("%s of %s: %w", peers.Samply, path, err)
	}
	return a, askSymbolic(ctx, peers.Python, path, a.Differences)
}

func compareWithSamply(ctx context.Context, s *Samply, module [2]string, x *addrmap.Index, addresses []uint64) (Agreement, error) {
	answers, err := s.frames(ctx, module, addresses)
	if err != nil {
		return Agreement{}, err
	}
	var a Agreement
	for i, theirs := range answers {
		ours, folded, err := lookup(x, addresses[i])
		if err != nil {
			return Agreement{}, err
		}
		what := difference(ours, withOurNames(theirs, ours), nil)
		// During a request, samply caches the names of inlined functions by their id. The ids of imported functions mean
		// something else in each module, so only a request for one address is reliable.
		if what == "function" && len(theirs) > 1 {
			alone, err := s.frames(ctx, module, addresses[i:i+1])
			if err != nil {
				return Agreement{}, err
			}
			theirs = alone[0]
			what = difference(ours, withOurNames(theirs, ours), nil)
		}
		if what == "line" && len(folded) > 0 { // the peers take the name of the first function, and the lines of any
			what = "line of a folded function"
		}
		a.add(Difference{addresses[i], what, ours, theirs})
	}
	return a, nil
}

// withOurNames returns the frames of samply with our spelling of each name that stands for the same function. samply adds the
// parameters, has other spaces in templates, removes the first underscore of some names, and has placeholders for missing names.
func withOurNames(theirs, ours []addrmap.Inline) []addrmap.Inline {
	plain := func(name string) string {
		return strings.TrimLeft(strings.ReplaceAll(namespaceID.ReplaceAllLiteralString(name, msvc.AnonymousNamespace), " ", ""), "_")
	}
	theirs = slices.Clone(theirs)
	for i := range min(len(ours), len(theirs)) {
		our, their := ours[i].Function, theirs[i].Function
		rest, same := strings.CutPrefix(plain(their), plain(our))
		if same && (rest == "" || rest[0] == '(') || our == "" && (their == "unknown" || strings.HasPrefix(their, "fun_")) {
			theirs[i].Function = our
		}
		// If the PDB has a source index, samply gives a file as git:REPOSITORY:PATH:REVISION, or the same with hg.
		if parts := strings.Split(theirs[i].File, ":"); len(parts) == 4 && strings.HasSuffix(slashes(ours[i].File), "/"+parts[2][strings.LastIndex(parts[2], "/")+1:]) {
			theirs[i].File = ours[i].File
		}
	}
	return theirs
}

// namespaceID is what samply leaves of an anonymous namespace that contains another namespace.
var namespaceID = regexp.MustCompile(`\?A0x[0-9a-f]{8}`)

const symbolicLines = `
import json, sys
from symbolic.debuginfo import Archive
cache = next(Archive.open(sys.argv[1]).iter_objects()).make_symcache()
json.dump([[frame.line for frame in cache.lookup(address)] or [0] for address in json.load(sys.stdin)], sys.stdout)
`

// askSymbolic marks the differences at which symbolic has other lines than samply.
func askSymbolic(ctx context.Context, python, path string, differences []Difference) error {
	addresses := make([]uint64, len(differences))
	for i, d := range differences {
		addresses[i] = d.Address
	}
	in, err := json.Marshal(addresses)
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, python, "-c", symbolicLines, path)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(in), os.Stderr
	out, err := cmd.Output()
	var lines [][]uint32
	if err == nil {
		err = json.Unmarshal(out, &lines)
	}
	if err != nil {
		return fmt.Errorf("symbolic of %s: %w", path, err)
	}
	hasLine := func(frame addrmap.Inline, line uint32) bool { return frame.Line == line }
	for i, d := range differences[:len(lines)] {
		if !slices.EqualFunc(d.Theirs, lines[i], hasLine) {
			differences[i].What = PeersDiffer
		}
	}
	return nil
}
