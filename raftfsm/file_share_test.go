package raftfsm_test

import (
	"slices"
	"testing"

	"symkeep/internal/symid"
	"symkeep/raftfsm"
)

func TestSharedKeys(t *testing.T) {
	w := newSharingCluster(t)
	pdb := func(name string, id byte) symid.Key {
		return symid.PDBKey(name, symid.DebugID{GUID: symid.GUID{id}, Age: 1})
	}
	image := symid.PEKey("a-name-as-long-as-the-key.dll", symid.CodeID{Timestamp: 1, ImageSize: 2})
	shared := []symid.Key{pdb("a.pdb", 1), pdb("b.pdb", 2), pdb("longer.pdb", 1), pdb("the longest.pdb", 3), image}
	w.pushAs(appTeam, 100, keyed{100, 30, pdb("own.pdb", 9)})
	for i, k := range shared {
		w.pushAs(appTeam, 1+2*i, keyed{1 + 2*i, 20, k})
		w.pushAs(otherTeam, 2+2*i, keyed{2 + 2*i, 30, k})
	}
	for _, tt := range []struct {
		kind   symid.Kind
		prefix string
		want   []symid.Key
	}{
		{symid.KindPDB, "", shared[:4]},
		{symid.KindPDB, "\x01", []symid.Key{shared[0], shared[2]}},
		{symid.KindPDB, "\x09", nil},
		{symid.KindPE, "", shared[4:]},
	} {
		var got []symid.IndexKey
		for after := symid.IndexKey(""); ; after = got[len(got)-1] {
			page, err := w.fsm.SharedKeys(tt.kind, tt.prefix, after, 1)
			if err != nil {
				t.Fatal(err)
			}
			if got = append(got, page...); len(page) == 0 {
				break
			}
		}
		if !slices.EqualFunc(got, tt.want, func(x symid.IndexKey, k symid.Key) bool { return x == k.Index() }) {
			t.Errorf("SharedKeys(%d, %q) = %q, want %q", tt.kind, tt.prefix, got, tt.want)
		}
	}
}

func TestKeysOfBlob(t *testing.T) {
	w := newSharingCluster(t)
	first, second := key("a.pdb", 1), key("b.pdb", 1)
	for n, k := range []symid.Key{first, first, second, key("deleted.pdb", 1)} {
		w.pushAs(appAdmin, n+1, keyed{1, 30, k})
	}
	w.ok(raftfsm.DeletePackage{Package: pkg(4)})
	if got, err := w.fsm.KeysOfBlob(dig(1)); err != nil || !slices.Equal(got, []symid.Key{first, second}) {
		t.Errorf("KeysOfBlob = %q, %v, want the two keys of good packages", got, err)
	}
}
