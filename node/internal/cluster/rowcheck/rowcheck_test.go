package rowcheck

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/testenv/memnet"
)

// TestCompareDigests expects that an older digest confirms the rows if the other member has skipped the newest one, but not
// if the newest digests differ.
func TestCompareDigests(t *testing.T) {
	digest := func(index uint64, hash string) peerapi.CatalogHash {
		return peerapi.CatalogHash{Index: index, Hash: hash}
	}
	own := []peerapi.CatalogHash{digest(2000, "new"), digest(1000, "old")}
	servers := []raft.Server{{ID: "self"}, {ID: "other"}}
	for _, tt := range []struct {
		name      string
		others    []peerapi.CatalogHash
		confirmed bool
		differs   bool
	}{
		{"the newest is the same", own, true, false},
		{"the newest is skipped", own[1:], true, false},
		{"the newest differs", []peerapi.CatalogHash{digest(2000, "changed"), own[1]}, false, true},
		{"both are skipped", nil, false, false},
	} {
		answers := map[catalog.NodeID]peerapi.Status{"other": {Name: "other", Contents: tt.others}}
		v := compareDigests(own, "self", servers, answers)
		if v.confirmed != tt.confirmed || (v.differs != "") != tt.differs || v.settled != (tt.name == "the newest is the same") {
			t.Errorf("%s: %+v, want confirmed %t, a difference %t", tt.name, v, tt.confirmed, tt.differs)
		}
	}
}

// TestUndecidedForLimitedTime expects that a leader accepts commands after some minutes, even if no other member could
// confirm its rows.
func TestUndecidedForLimitedTime(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c := New(Config{Name: "n1", Started: time.Now().Add(-time.Hour)})
		if err := c.Undecided(); !errors.Is(err, catalog.ErrUnavailable) {
			t.Errorf("Undecided of a node that never led = %v, want ErrUnavailable", err)
		}
		for led, want := range map[time.Duration]bool{time.Second: true, unconfirmedFor: false} {
			since := time.Now().Add(-led)
			c.ledSince.Store(&since)
			if err := c.Undecided(); (err != nil) != want {
				t.Errorf("Undecided of a node that led %s ago = %v, want an error: %t", led, err, want)
			}
		}
		if c.Unconfirmed() == nil || c.SnapshotError() != nil {
			t.Errorf("after an hour: Unconfirmed = %v, SnapshotError = %v, want only the first", c.Unconfirmed(), c.SnapshotError())
		}
	})
}

// TestCompareDigest expects that only digests of rows at the same log index are compared.
func TestCompareDigest(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		digest := func(index uint64, hash string) peerapi.CatalogHash {
			return peerapi.CatalogHash{Index: index, Hash: hash}
		}
		own := digest(2000, "own")
		other, older := digest(2000, "other"), digest(1000, "own")
		const voter, nonvoter = raft.Voter, raft.Nonvoter
		for _, tt := range []struct {
			name    string
			self    raft.ServerSuffrage
			votes   []raft.ServerSuffrage // whether the other members a, b, c and d have a vote
			digests []peerapi.CatalogHash // digests of the other members
			want    rowVerdict            // differs has a part of the expected text
		}{
			{"alone", voter, nil, nil, rowVerdict{confirmed: true, settled: true}},
			{"all agree", voter, []raft.ServerSuffrage{voter, voter}, []peerapi.CatalogHash{own, own}, rowVerdict{confirmed: true, settled: true}},
			{"one is silent", voter, []raft.ServerSuffrage{voter, voter}, []peerapi.CatalogHash{own, {}}, rowVerdict{confirmed: true, settled: true}},
			{"both are behind", voter, []raft.ServerSuffrage{voter, voter}, []peerapi.CatalogHash{older, older}, rowVerdict{}},
			{"one differs", voter, []raft.ServerSuffrage{voter, voter}, []peerapi.CatalogHash{own, other}, rowVerdict{confirmed: true, settled: true, differs: "differs from the catalog on b (1 of 3 members)"}},
			{"one differs, one is silent", voter, []raft.ServerSuffrage{voter, voter}, []peerapi.CatalogHash{other, {}}, rowVerdict{differs: "differs from the catalog on a (1 of 3 members)"}},
			{"two differ", voter, []raft.ServerSuffrage{voter, voter}, []peerapi.CatalogHash{other, other}, rowVerdict{diverged: true, differs: "at log index 2000, this node's catalog differs from the catalog on a, b (2 of 3 members)"}},
			{"two of five differ", voter, []raft.ServerSuffrage{voter, voter, voter, voter}, []peerapi.CatalogHash{other, other, {}, {}}, rowVerdict{differs: "(2 of 5 members)"}},
			{"a majority of the voters agrees", voter, []raft.ServerSuffrage{voter, voter, nonvoter, nonvoter}, []peerapi.CatalogHash{own, {}, {}, {}}, rowVerdict{confirmed: true}},
			{"a non-voter and the only voter agree", nonvoter, []raft.ServerSuffrage{voter}, []peerapi.CatalogHash{own}, rowVerdict{confirmed: true, settled: true}},
			{"a non-voter and the only voter differ", nonvoter, []raft.ServerSuffrage{voter}, []peerapi.CatalogHash{other}, rowVerdict{differs: "(1 of 2 members)"}},
			{"non-voters agree", nonvoter, []raft.ServerSuffrage{voter, nonvoter}, []peerapi.CatalogHash{{}, own}, rowVerdict{}},
		} {
			servers, answers := []raft.Server{{ID: "self", Suffrage: tt.self}}, map[catalog.NodeID]peerapi.Status{}
			for i, vote := range tt.votes {
				name := string(rune('a' + i))
				servers = append(servers, raft.Server{ID: raft.ServerID(name), Suffrage: vote})
				answers[catalog.NodeID(name)] = peerapi.Status{Name: name, Contents: []peerapi.CatalogHash{tt.digests[i]}}
			}
			got := compareDigest(own, "self", servers, answers)
			if !strings.Contains(got.differs, tt.want.differs) || (got.differs == "") != (tt.want.differs == "") {
				t.Errorf("%s: differs = %q, want %q", tt.name, got.differs, tt.want.differs)
			}
			if got.differs = tt.want.differs; got != tt.want {
				t.Errorf("%s: compareDigest = %+v, want %+v", tt.name, got, tt.want)
			}
		}
	})
}
