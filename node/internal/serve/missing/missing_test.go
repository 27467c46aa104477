package missing_test

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/symid"
	"symkeep/node/internal/cluster/members"
	"symkeep/node/internal/serve/explain"
	"symkeep/node/internal/serve/missing"
	"symkeep/node/nodetest/clustertest"
)

const (
	guid = "3249D99D0C4049318610F4E4FB0B6936"
	elf  = "0123456789abcdef0123456789abcdef01234567"
)

// A shelf is a catalog with packages of one file each, and the misses of one node.
type shelf struct {
	*clustertest.Cluster
	*missing.Service
	t *testing.T
}

func newShelf(t *testing.T) *shelf {
	c := clustertest.New(t)
	peers := peerapi.NewClient(peerapi.Dialer{Cluster: func() catalog.ClusterID { return clustertest.ClusterID }})
	t.Cleanup(peers.Close)
	return &shelf{Cluster: c, t: t, Service: missing.New(missing.Config{
		DataDir: t.TempDir(), Catalog: c.FSM, Cluster: c, Peers: peers, Logger: slog.New(slog.DiscardHandler),
		Members:   members.New(clustertest.Self, "127.0.0.1:1", c.FSM, clustertest.Gossip(t), peers, time.Now()),
		Explainer: explain.New(clustertest.Self, c.FSM, c, peers, nil),
	})}
}

// miss counts requests of several clients for a path.
func (s *shelf) miss(path string, clients int, at time.Time) {
	s.t.Helper()
	l, err := symid.ParseLookup(path)
	if err != nil {
		s.t.Fatal(err)
	}
	symbol := s.Misses().Symbol(l)
	for i := range clients {
		s.Misses().Add(&symbol, netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}), at)
	}
}

// list returns a line for each symbol.
func (s *shelf) list(q api.MissingQuery) string {
	s.t.Helper()
	got, err := s.ListMissing(s.t.Context(), q)
	if err != nil {
		s.t.Fatal(err)
	}
	var lines []string
	for _, m := range got.Missing {
		line := fmt.Sprintf("%s %s %s %d", m.Module, m.Role, m.ID, m.Count)
		if m.Own {
			line += " own"
		}
		for _, n := range m.Near {
			line += " " + string(n.Relation)
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}

// TestImagesOfOwnPDB expects that an image with any extension of Windows is own if its PDB was pushed.
func TestImagesOfOwnPDB(t *testing.T) {
	s := newShelf(t)
	s.CommitGood("x.pdb", symid.PDBKey("x.pdb", symid.DebugID{GUID: symid.GUID{1}, Age: 1}))
	for _, name := range []string{"x.pyd", "x.ocx", "x.node", "x.scr"} {
		s.miss(name+"/5AB380779000/"+name, 1, time.Now())
		if got, want := s.list(api.MissingQuery{Name: name}), name+" image 5AB380779000 1 own"; got != want {
			t.Errorf("missing = %q, want %q", got, want)
		}
	}
}

// TestRuntimesAreNotOwn expects that requests for the debug files of pushed runtimes don't hide a rarer request for an own one.
func TestRuntimesAreNotOwn(t *testing.T) {
	s := newShelf(t)
	pushAndMiss := func(name string, n, clients int) {
		id := symid.BuildID(fmt.Sprintf("%020d", n))
		s.CommitValidated(name, []catalog.Finding{{Code: "ELF-NODEBUG", Severity: catalog.Warning, Message: "stripped"}}, symid.BuildIDKey(id, symid.Executable, name))
		s.miss(symid.BuildIDKey(id, symid.Debuginfo, "").Paths()[0], clients, time.Now())
	}
	pushAndMiss("shop", 0, 1)
	for n := range api.DefaultMissing {
		pushAndMiss("libgcc_s.so.1", n+1, 2)
	}
	got, err := s.ListMissing(t.Context(), api.MissingQuery{Limit: 2})
	if err != nil || len(got.Missing) != 2 || got.Missing[0].Module != "shop" || !got.Missing[0].Own || got.Missing[1].Own {
		t.Errorf("missing = %+v, %v, want shop as the only own symbol", got.Missing, err)
	}
}

func TestListMissing(t *testing.T) {
	s, now := newShelf(t), time.Now()
	pdb := symid.PDBKey("App.pdb", symid.DebugID{GUID: symid.GUID{1}, Age: 1})
	id, err := symid.ParseBuildID(elf)
	if err != nil {
		t.Fatal(err)
	}
	s.CommitGood("bin/App.pdb", pdb)
	s.CommitGood("bin/prog", symid.BuildIDKey(id, symid.Executable, "prog"))
	s.miss("ntdll.pdb/"+guid+"1/ntdll.pdb", 9, now)
	s.miss("app.pdb/"+guid+"1/app.pdb", 2, now)
	s.miss("app.exe/5AB380779000/app.exe", 1, now)
	s.miss("buildid/"+elf+"/debuginfo", 3, now.AddDate(0, 0, -3))
	s.miss("buildid/"+elf[2:]+"/debuginfo", 1, now)
	s.miss(pdb.Paths()[0], 5, now) // the symbol was pushed since

	const (
		prog   = "prog debug " + elf + " 3 own other-artifact"
		app    = "app.pdb debug " + guid + "1 2 own other-id"
		image  = "app.exe image 5AB380779000 1 own"
		system = "ntdll.pdb debug " + guid + "1 9"
		nobody = " debug 23456789abcdef0123456789abcdef01234567 1"
	)
	for _, tt := range []struct {
		q    api.MissingQuery
		want []string
	}{
		{api.MissingQuery{}, []string{prog, app, image, system, nobody}},
		{api.MissingQuery{Limit: 2}, []string{prog, app}},
		{api.MissingQuery{Name: "APP"}, []string{app, image}},
		{api.MissingQuery{Name: "*.pdb"}, []string{app, system}},
		{api.MissingQuery{Since: now.AddDate(0, 0, -2), Name: "pro"}, nil},
		{api.MissingQuery{Until: now.AddDate(0, 0, -1)}, []string{prog}},
	} {
		if got, want := s.list(tt.q), strings.Join(tt.want, "\n"); got != want {
			t.Errorf("missing with %+v:\n%s\nwant\n%s", tt.q, got, want)
		}
	}

	got, err := s.ListMissing(t.Context(), api.MissingQuery{Limit: 1})
	if err != nil || got.Total != 5 || len(got.Days) != 31 || got.Days[30].Day != now.UTC().Format(time.DateOnly) || got.Days[30].Count != 13 || got.Days[27].Count != 3 || fmt.Sprint(got.Silent) != "[away]" {
		t.Errorf("missing = %+v, %v, want 5 in all, 13 requests today, and no answer of away", got, err)
	}

	ignored, err := s.IgnoreModules(t.Context(), api.IgnoreRequest{Add: []string{"NTDLL.pdb", "ntdll.pdb", "app.*"}})
	if err != nil || fmt.Sprint(ignored.Ignored) != "[NTDLL.pdb app.*]" {
		t.Errorf("ignored = %v, %v, want two patterns", ignored, err)
	}
	if got, want := s.list(api.MissingQuery{}), prog+"\n"+nobody; got != want {
		t.Errorf("missing without ignored names:\n%s\nwant\n%s", got, want)
	}
	if got, want := s.list(api.MissingQuery{Ignored: true, Name: "ntdll"}), system; got != want {
		t.Errorf("missing with ignored names:\n%s\nwant\n%s", got, want)
	}
	if ignored, err = s.IgnoreModules(t.Context(), api.IgnoreRequest{Remove: []string{"ntdll.PDB", "unknown"}}); err != nil || fmt.Sprint(ignored.Ignored) != "[app.*]" {
		t.Errorf("ignored = %v, %v, want one pattern", ignored, err)
	}
	for _, bad := range []string{"", "**", "a\x00b"} {
		if _, err := s.IgnoreModules(t.Context(), api.IgnoreRequest{Add: []string{bad}}); !errors.Is(err, catalog.ErrInvalid) {
			t.Errorf("ignore %q: error %v, want ErrInvalid", bad, err)
		}
	}
}

func TestRefusalsAreListed(t *testing.T) {
	s := newShelf(t)
	id, _ := symid.ParseBuildID(elf)
	s.CommitGood("firmware", symid.BuildIDKey(id, symid.Debuginfo, "firmware"))
	for path, why := range map[string]api.Refusal{
		"buildid/" + elf + "/debuginfo":      api.RefusedEmbedded,
		"buildid/" + elf + "/source/main.c":  api.RefusedSource,
		"buildid/" + guid + "/source/libc.c": api.RefusedSource, // of a module that nobody has pushed
		"a.pdb/" + guid + "1/a.pdb":          "future",
	} {
		l, err := symid.ParseLookup(path)
		if err != nil {
			t.Fatal(err)
		}
		symbol := s.Refusals().Refused(l, why)
		s.Refusals().Add(&symbol, netip.IPv6Loopback(), time.Now())
	}
	list, err := s.ListMissing(t.Context(), api.MissingQuery{})
	var got []string
	for _, m := range list.Missing {
		got = append(got, fmt.Sprintf("%s %t %s %s", m.Module, m.Own, m.Answer, m.Text))
	}
	slices.Sort(got)
	want := []string{"a.pdb false refused refused: future", "firmware true refused refused because source files need a token", "firmware true refused refused because the file embeds source code"}
	if err != nil || !slices.Equal(got, want) || list.Total != len(want) {
		t.Errorf("missing = %q of %d, %v, want %q", got, list.Total, err, want)
	}
	if sent, _ := s.PeerMisses(t.Context()); len(sent.Misses) > 0 || len(sent.Refusals) != 4 {
		t.Errorf("peers get %+v, want no refusal in the field that older nodes read", sent)
	}
}
