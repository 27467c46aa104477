package fetch

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"
)

// This file chooses the path prefixes that lldb replaces with the cache's source tree. lldb applies a dSYM's mapping even if the result
// doesn't exist, and compares prefixes as text, so /src also matches /src2. Source: llvm-project, PathMappingList::RemapPath.

// sourceRoots returns few prefixes that cover the stored files, and where possible none of the absent ones. The prefix with the most
// files comes first.
func sourceRoots(stored, absent []string) []string {
	have, lack := newPathSet(stored), newPathSet(absent)
	files := map[string]int{}
	for _, source := range have {
		files[chooseRoot(source, have, lack)]++
	}
	return slices.SortedFunc(maps.Keys(files), func(a, b string) int { return cmp.Or(files[b]-files[a], strings.Compare(a, b)) })
}

// chooseRoot returns the shortest prefix that affects no other file wrongly. If there is none, stored files take precedence.
func chooseRoot(source string, have, lack pathSet) string {
	candidates := rootCandidates(source)
	chosen := candidates[0]
	for _, root := range candidates {
		if have.splitsName(root) {
			continue
		}
		if chosen = root; !lack.matches(root) {
			break
		}
	}
	return chosen
}

// rootCandidates returns the prefixes that lldb can replace in a path, shortest first. It normalizes them, so they end before the first
// element that normalization would change.
func rootCandidates(source string) []string {
	top := topRoot(source)
	candidates := []string{top}
	for end := range len(source) + 1 {
		if end < len(source) && source[end] != '/' {
			continue
		}
		prefix := source[:end]
		isBelowTop := len(prefix) > len(top) && strings.HasPrefix(prefix, top) || top == "." && prefix != top
		if isBelowTop && path.Clean(prefix) == prefix {
			candidates = append(candidates, prefix)
		}
	}
	return candidates
}

// topRoot returns the top-level directory of an absolute path, or the leading dots of a relative one.
func topRoot(source string) string {
	source = path.Clean(source)
	if rest, absolute := strings.CutPrefix(source, "/"); absolute {
		top, _, _ := strings.Cut(rest, "/")
		return "/" + top
	}
	root := "."
	for ; strings.HasPrefix(source, "../"); source = source[len("../"):] {
		root = path.Join(root, "..")
	}
	return root
}

// A pathSet is a sorted list of paths, each as in the debug info and normalized. lldb maps both forms.
type pathSet []string

func newPathSet(paths []string) (set pathSet) {
	for _, p := range paths {
		set = append(set, p, path.Clean(p))
	}
	slices.Sort(set)
	return slices.Compact(set)
}

// firstFrom returns the first path that is not less than text, or "".
func (s pathSet) firstFrom(text string) string {
	if i, _ := slices.BinarySearch(s, text); i < len(s) {
		return s[i]
	}
	return ""
}

// matches reports whether lldb would replace root in one of the paths. A dot stands for all relative paths.
func (s pathSet) matches(root string) bool {
	if root == "." {
		return len(s) > 0 && !(path.IsAbs(s[0]) && path.IsAbs(s[len(s)-1]))
	}
	return strings.HasPrefix(s.firstFrom(root), root)
}

// splitsName reports whether root ends in the middle of a name in one of the paths.
func (s pathSet) splitsName(root string) bool {
	const afterSlash = "0"
	before, after := s.firstFrom(root+"\x00"), s.firstFrom(root+afterSlash)
	splitsBefore := strings.HasPrefix(before, root) && !strings.HasPrefix(before, root+"/")
	return root != "." && (splitsBefore || strings.HasPrefix(after, root))
}
