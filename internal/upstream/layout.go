package upstream

import (
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// tiersValid is how long a client relies on an answer for index2.txt. The owner of a store may convert it at any time.
const tiersValid = 10 * time.Minute

// A place is a path that a client may request in the search for a file.
type place struct {
	path    string // escaped
	content content
	form    form
	guessed bool // the upstream may not have the protocol of the path
}

// A content says what a store has at a place.
type content int

const (
	plainFile  content = iota
	packedFile         // a cabinet or a ZIP, under a name that ends in an underscore
	pointer            // file.ptr, with the path of the file on a share
	tiersMark          // index2.txt, which only a store with two tiers has
)

// A form says how a path was derived from a key. Its fields are indexes into the results of spellings and tierFolders.
type form struct{ spelling, tier int }

// A layout has what a client has learned about the folders of a store. It is safe for concurrent use.
type layout struct {
	mu         sync.Mutex
	twoTiers   bool
	tiersUntil time.Time
	lastHit    map[catalog.SymbolKind]form
}

func (l *layout) setTiers(two bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.twoTiers, l.tiersUntil = two, time.Now().Add(tiersValid)
}

// expireTiers makes the next search ask for index2.txt.
func (l *layout) expireTiers() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.tiersUntil = time.Time{}
}

func (l *layout) recordHit(k symid.Key, f form) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lastHit[catalog.SymbolKindOf(k)] = f
}

// places returns the places to request for a key, beginning with the most likely one.
func (l *layout) places(u catalog.Upstream, k symid.Key) (all []place) {
	if u.Own {
		return l.ownPlaces(u, k)
	}
	paths := Paths(u.Protocol, k)
	if len(paths) == 0 || u.Protocol == catalog.ProtocolDebuginfod || u.IsPreset() { // the layout is known
		return placesIn("", paths, form{})
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if k.Kind == symid.KindBreakpad {
		return l.breakpadPlaces(paths)
	}
	folders := []string{""}
	if l.twoTiers {
		folders = tierFolders(paths[0])
	}
	for tier, folder := range folders {
		for spelling, spelled := range spellings(k) {
			all = append(all, placesIn(folder, spelled, form{spelling, tier})...)
		}
	}
	if i := slices.IndexFunc(all, func(p place) bool { return p.form == l.lastHit[catalog.SymbolKindOf(k)] }); i > 0 {
		all[0], all[i] = all[i], all[0]
	}
	if isSymStoreKey(k) {
		all = append(all, place{path: folders[len(folders)-1] + path.Dir(paths[0]) + "/file.ptr", content: pointer})
	}
	if time.Now().After(l.tiersUntil) {
		all = append(all, place{path: "index2.txt", content: tiersMark})
	}
	return all
}

// breakpadPlaces returns the places for the paths of a Breakpad file, which has no tiers. It adds the paths in lower case until the
// store has served another spelling. The caller has locked l.mu.
func (l *layout) breakpadPlaces(paths []string) []place {
	usual := placesIn("", paths, form{})
	if last, hasHit := l.lastHit[catalog.SymbolBreakpad]; hasHit && last == (form{}) {
		return usual
	}
	return append(usual, placesIn("", inLowerCase(paths), form{spelling: 1})...)
}

// placesIn returns the places for a result of Paths.
func placesIn(folder string, paths []string, f form) (all []place) {
	for i, p := range paths {
		all = append(all, place{path: folder + p, content: []content{plainFile, packedFile}[i], form: f})
	}
	return all
}

// spellings returns the result of Paths in each letter case that debuggers send, because a bucket compares case. Some results may be
// equal. Only stores for SymSrv have packed files. Sources: emgarten/Sleet#102, and dotnet/symstore, SSQP_Key_Conventions.md.
func spellings(k symid.Key) [][]string {
	all := [][]string{Paths(catalog.ProtocolSymSrv, k)}
	all = append(all, inLowerCase(all[0]))
	if !isSymStoreKey(k) {
		return all
	}
	id := k.StoreID()
	lower := strings.ToLower(id)
	all = append(all, storePaths(k.Name, id), storePaths(k.Name, strings.ToUpper(id)), storePaths(k.Name, lower)[:1])
	if catalog.SymbolKindOf(k) == catalog.SymbolPortablePDB {
		id = strings.TrimSuffix(lower, "ffffffff") + "FFFFFFFF"
		all = append(all, storePaths(k.Name, id)[:1], storePaths(symid.Lower(k.Name), id)[:1])
	}
	return all
}

// inLowerCase returns escaped paths as they are in a bucket whose paths are all in lower case.
func inLowerCase(escaped []string) (lower []string) {
	for _, p := range escaped {
		p, _ = url.PathUnescape(p) // escape has made it
		lower = append(lower, escape(symid.Lower(p)))
	}
	return lower
}

// tierFolders returns the folders in which a store with two tiers may have an escaped path. The first is the root, because some tools
// ignore index2.txt. The last has the first two letters of the name, as SymSrv sends them. Other tools write them in lower case, and
// Windows drops a dot or a blank at their end. Source: Microsoft, "Symbol Store Folder Tree".
func tierFolders(escaped string) []string {
	name, _, _ := strings.Cut(escaped, "/")
	name, _ = url.PathUnescape(name)
	tier := fmt.Sprintf("%.2s", name)
	short := strings.TrimRight(tier, ". ")
	if short == "" { // two dots would leave the store
		return []string{""}
	}
	return []string{"", escape(symid.Lower(short) + "/"), escape(short + "/"), escape(tier + "/")}
}
