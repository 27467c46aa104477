package packages_test

import (
	"bytes"
	"crypto/sha1"
	"encoding/hex"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/fulltest"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/partstest"
	"symkeep/raftfsm"
)

var releaseSeed = flag.Uint64("release-seed", 1, "seed of TestReleaseYears")

// The guarantees that TestReleaseYears checks.
const (
	releasesServed = "pinned releases serve their shipped files"
	importsServed  = "imported files are served"
	statusStable   = "releases keep their status"
	lossesReported = "a release is complete exactly if it dropped nothing"
	membersServed  = "pinned releases lose files only after an override"
	failedKept     = "failed pushes of pinned releases keep their files"
	trashKept      = "the trash keeps what pinned releases need, with an alarm"
	othersExpire   = "unprotected builds expire"

	completeIsServed = "a complete release can be debugged"
	statusIsOwn      = "only its own pushes, waivers and removals change the status of a release"
	othersAddNothing = "the checks of other builds record nothing for the release"

	shippedServed   = "every shipped file is served"
	gapsStay        = "a release that has shipped a binary without symbols is incomplete"
	unshippedExpire = "libraries that were checked only after the pin or for a pull request expire"
)

// TestReleaseYears simulates six teams under the manual's retention rules. The engine team publishes a shared library. The shop
// team ships that library from three release branches, with partial hotfixes, backports and late tags. The game team uses every
// way to remove data; see gameTeam. The desk team keeps its version numbers after each tag; see deskTeam.
// Two more check before the tag and mix their shipments, one of them without commit labels; see shippingTeam. A seventh team has a cluster with
// default settings, and rarely checks its releases; see studioTeam. The last one has several tags on each commit; see arcadeTeam.
// The slow run covers two years, and the quick run up to two months.
func TestReleaseYears(t *testing.T) {
	t.Parallel()
	weeks := fulltest.SimulationLength(9, 104)
	t.Run("current level", func(t *testing.T) {
		memnet.Simulate(t, func(t *testing.T) {
			for guarantee, violation := range simulateReleases(t, *releaseSeed, weeks, append([]string{shippingRule}, manualRules(t)...)) {
				t.Errorf("want that %s, but %s", guarantee, violation)
			}
		})
	})
	t.Run("several tags", func(t *testing.T) {
		memnet.Simulate(t, func(t *testing.T) {
			for guarantee, violation := range simulateArcade(t, *releaseSeed, fulltest.SimulationLength(4, 104)) {
				t.Errorf("want that %s, but %s", guarantee, violation)
			}
		})
	})
	t.Run("default pins", func(t *testing.T) {
		memnet.Simulate(t, func(t *testing.T) {
			for guarantee, violation := range simulateStudio(t, *releaseSeed, fulltest.SimulationLength(8, 104)) {
				t.Errorf("want that %s, but %s", guarantee, violation)
			}
		})
	})
}

// manualRules returns the rules of the retention guide's last example, which deletes the most.
func manualRules(t *testing.T) []string {
	page, err := os.ReadFile(partstest.RepositoryPath("docs/retention.md"))
	if err != nil {
		t.Fatal(err)
	}
	examples := regexp.MustCompile(`symkeep retention preview(?:[\s\\]+"[^"]+")+`).FindAllString(string(page), -1)
	if len(examples) == 0 {
		t.Fatal("the retention guide has no example")
	}
	var rules []string
	for _, quoted := range regexp.MustCompile(`"[^"]+"`).FindAllString(examples[len(examples)-1], -1) {
		rules = append(rules, strings.Trim(quoted, `"`))
	}
	return rules
}

// A releaseSimulation records what the teams have done, independently of the catalog.
type releaseSimulation struct {
	*partstest.Server
	rnd     *rand.Rand
	week    int
	library []byte                   // the template of all binaries
	tokens  map[string]catalog.Token // by product
	origin  catalog.Origin           // of the next pushes
	tags    catalog.CommitTags       // likewise

	engine     pushedBinary // the newest build of the shared library
	branches   []*releaseBranch
	releases   []*shippedRelease
	imported   []pushedBinary
	violations map[string]string // the first for each guarantee
}

type releaseBranch struct {
	name                string
	major, minor, patch int
	binaries            []string
}

type shippedRelease struct {
	version  string
	id       catalog.PackageID
	files    []pushedBinary
	complete bool
	pinWeek  int // when a release without a tag gets pinned
}

type pushedBinary struct {
	partstest.File
	buildID [sha1.Size]byte
	row     catalog.File
}

func startSimulation(t *testing.T, seed uint64, level int) *releaseSimulation {
	n := partstest.StartAt(t, level)
	library, err := os.ReadFile(partstest.RepositoryPath("internal/symfile/elf/testdata/tiny.so"))
	if err != nil {
		t.Fatal(err)
	}
	s := &releaseSimulation{Server: n, rnd: rand.New(rand.NewPCG(seed, 15)), library: library,
		tokens: map[string]catalog.Token{}, violations: map[string]string{}}
	for _, product := range []string{"engine", "shop", "codec", "game", "desk", "kiosk", "till", "motor", "studio", "arcade", catalog.SystemProduct} {
		_, s.tokens[product] = n.AddToken(access.API, catalog.Grant{Role: catalog.RolePusher, Products: []string{product}})
	}
	return s
}

// simulateReleases returns the violated guarantees.
func simulateReleases(t *testing.T, seed uint64, weeks int, rules []string) map[string]string {
	s := startSimulation(t, seed, raftfsm.MaxFeature)
	_, err := s.Retention.SetRetention(t.Context(), api.RetentionRequest{Rules: &rules, PinTags: &[]string{"shop/*", "desk/*", "shipped/*", "v*"}})
	s.check(err)

	game := &gameTeam{releaseSimulation: s, rnd: rand.New(rand.NewPCG(seed, 17)), rules: rules, tagPrefix: "v"}
	desk := newDeskTeam(s, seed)
	shipping := newShippingTeams(s, seed)
	for s.week = 1; s.week <= weeks; s.week++ {
		s.pushNightlies()
		if slices.Contains([]int{1, weeks / 4, weeks / 2}, s.week) {
			s.startMajorVersion()
		}
		if s.week == 2 {
			_, s.imported = s.pushBinaries("shop", "0.9.0", map[string]string{catalog.LabelTransactionHash: "1"}, "shop", "liblegacy.so")
		}
		for _, branch := range s.branches {
			s.develop(branch)
		}
		game.work()
		desk.work()
		for _, team := range shipping {
			team.work()
		}
		s.passWeek()
		desk.verify()
		desk.verifyOthers()
		if (weeks-s.week)%4 == 0 { // checking every release is slow, and violations persist
			s.verify()
			game.verify()
			for _, team := range shipping {
				team.verify()
			}
		}
	}

	counts := s.FSM.Counts().Packages
	t.Logf("%d releases in %d weeks; packages: %v", len(s.releases), weeks, counts)
	if counts[catalog.StateTrashed]+counts[catalog.StatePurged] == 0 {
		t.Error("retention deleted nothing")
	}
	return s.violations
}

func (s *releaseSimulation) pushNightlies() {
	labels := map[string]string{catalog.LabelBranch: "main"}
	_, files := s.pushBinaries("engine", fmt.Sprintf("1.0.0-nightly.%d", s.week), labels, "libengine.so")
	s.engine = files[0]
	if len(s.branches) > 0 {
		main := s.branches[len(s.branches)-1]
		s.pushBinaries("shop", fmt.Sprintf("%d.%d.0-nightly.%d", main.major, main.minor+1, s.week), labels, main.binaries...)
	}
}

// startMajorVersion moves the current major version to a release branch.
func (s *releaseSimulation) startMajorVersion() {
	main := &releaseBranch{name: "main", major: len(s.branches) + 1, binaries: []string{"shop", "libpay.so", "libcart.so"}}
	if len(s.branches) > 0 {
		previous := s.branches[len(s.branches)-1]
		previous.name = fmt.Sprintf("release/%d.x", previous.major)
		main.binaries = slices.Clone(previous.binaries)
	}
	s.branches = append(s.branches, main)
	s.release(main, main.binaries)
}

// develop sometimes makes a release from a branch.
func (s *releaseSimulation) develop(b *releaseBranch) {
	switch s.rnd.IntN(8) {
	case 0: // a feature release
		b.minor++
		b.patch = 0
		s.release(b, b.binaries)
	case 1: // a backport adds a library that newer branches never get
		b.patch++
		b.binaries = append(b.binaries, fmt.Sprintf("lib%c%c%c.so", 'a'+b.major, 'a'+s.week/26, 'a'+s.week%26))
		s.release(b, b.binaries)
	case 2: // a hotfix contains only the main binary
		b.patch++
		s.acceptAll(s.release(b, b.binaries[:1]))
	case 3: // a feature release drops a library by mistake, and its patch release restores it
		b.minor++
		b.patch = 0
		s.release(b, b.binaries[:len(b.binaries)-1])
		b.patch++
		s.release(b, b.binaries)
	}
}

// release pushes the branch's current version, and checks its shipped files as `release check` does.
func (s *releaseSimulation) release(b *releaseBranch, binaries []string) *shippedRelease {
	r := &shippedRelease{version: fmt.Sprintf("%d.%d.%d", b.major, b.minor, b.patch)}
	labels := map[string]string{catalog.LabelBranch: b.name}
	if s.rnd.IntN(2) == 0 {
		labels[catalog.LabelTag] = "shop/v" + r.version
	} else {
		r.pinWeek = s.week + s.rnd.IntN(3)
	}
	r.id, r.files = s.pushBinaries("shop", r.version, labels, binaries...)
	r.files = append(r.files, s.engine)
	s.releases = append(s.releases, r)

	_, err := s.API.RecordDependencies(s.T.Context(), releaseRequest(r.version, r.files))
	s.check(err)
	status := s.status(r.version, r.files)
	r.complete = status.Complete
	full := len(binaries) == len(b.binaries)
	hotfix := !full && b.patch > 0 // an earlier acceptance may cover it
	if !hotfix && r.complete != full {
		s.violate(lossesReported, "%s with %v of %v has the gaps %+v", r.version, binaries, b.binaries, status.Gaps)
	}
	return r
}

func (s *releaseSimulation) acceptAll(r *shippedRelease) {
	if r.complete {
		return
	}
	request := api.AcceptRequest{Product: "shop", Version: r.version, Reason: "partial hotfix"}
	request.AddGaps(s.status(r.version, r.files).Gaps)
	_, err := s.API.AcceptGaps(s.T.Context(), request)
	s.check(err)
	r.complete = true
}

func (s *releaseSimulation) passWeek() {
	for _, r := range s.releases {
		if r.pinWeek == s.week {
			s.check(s.API.Pin(s.T.Context(), r.id, api.DeleteRequest{By: "test", Reason: "tagged after the build"}))
		}
	}
	s.Cluster.Pass(7 * 24 * time.Hour)
	_, err := s.Retention.ApplyRetention(s.T.Context())
	s.check(err)
	time.Sleep(15 * time.Second) // the leader empties the trash
}

func (s *releaseSimulation) verify() {
	for _, r := range s.releases {
		s.wantServed(releasesServed, r.version, r.files)
		status := s.status(r.version, nil)
		if status.Complete != r.complete {
			s.violate(statusStable, "%s changed to complete=%t, compared with %v: %+v", r.version, status.Complete, status.Compared, status.Gaps)
		}
	}
	s.wantServed(importsServed, "the import", s.imported)
}

func (s *releaseSimulation) wantServed(guarantee, version string, files []pushedBinary) {
	for _, f := range files {
		status, body := s.Get(fmt.Sprintf("/buildid/%x/debuginfo", f.buildID))
		if status != http.StatusOK || !bytes.Equal(body, f.Bytes) {
			s.violate(guarantee, "the download of %s from %s has status %d", f.Path, version, status)
		}
	}
}

// pushBinaries pushes new builds of the binaries with the scoped token of the product's team.
func (s *releaseSimulation) pushBinaries(product, version string, labels map[string]string, names ...string) (catalog.PackageID, []pushedBinary) {
	var binaries []pushedBinary
	for _, name := range names {
		binaries = append(binaries, withBuildID(name, s.library, sha1.Sum([]byte(product+version+name))))
	}
	return s.pushFiles(product, version, labels, catalog.StateGood, binaries), binaries
}

func withBuildID(name string, template []byte, id [sha1.Size]byte) pushedBinary {
	templateID, _ := hex.DecodeString("73a9d786065a824045e602818939a32deb15d8a7")
	return pushedBinary{File: partstest.File{Path: name, Bytes: bytes.ReplaceAll(template, templateID, id[:])}, buildID: id}
}

// pushFiles pushes binaries, and sets their rows.
func (s *releaseSimulation) pushFiles(product, version string, labels map[string]string, verdict catalog.State, binaries []pushedBinary) catalog.PackageID {
	var files []partstest.File
	var entries []api.FileEntry
	for _, b := range binaries {
		files = append(files, b.File)
		entries = append(entries, b.Entry())
	}
	time.Sleep(time.Millisecond) // package IDs sort by time
	ctx := access.WithCaller(s.T.Context(), access.Caller{Token: s.tokens[product], Origin: s.origin})
	key := fmt.Sprint(time.Now().UnixNano())
	policy := &catalog.Policy{Allow: []string{"GEN-NOLINES"}} // some teams push a binary before its debug file
	opened, err := s.Ingester.OpenPackage(ctx, api.OpenRequest{IdempotencyKey: key, Product: product, Version: version, Labels: maps.Clone(labels), Policy: policy, CommitTags: s.tags})
	s.check(err)
	_, err = s.Ingester.AddFiles(ctx, opened.Package, api.AddFilesRequest{Files: entries})
	s.check(err)
	s.Commit(opened.Package, files...)
	if st := s.Await(opened.Package); st.State != verdict || !st.Visible {
		s.T.Fatalf("%s %s is %s, visible: %t, want %s", product, version, st.State, st.Visible, verdict)
	}
	rows, err := s.FSM.Files(opened.Package, -1, len(binaries))
	s.check(err)
	for i := range binaries {
		binaries[i].row = rows[i]
	}
	return opened.Package
}

func (s *releaseSimulation) status(version string, shipped []pushedBinary) api.Release {
	status, err := s.API.CheckRelease(s.T.Context(), releaseRequest(version, shipped))
	s.check(err)
	return status
}

func releaseRequest(version string, shipped []pushedBinary) api.ReleaseRequest {
	request := api.ReleaseRequest{Product: "shop", Version: version}
	for _, f := range shipped {
		request.Shipped = append(request.Shipped, f.row)
	}
	return request
}

func (s *releaseSimulation) violate(guarantee, format string, args ...any) {
	if s.violations[guarantee] == "" {
		s.violations[guarantee] = fmt.Sprintf("in week %d, ", s.week) + fmt.Sprintf(format, args...)
	}
}

func (s *releaseSimulation) check(err error) {
	s.T.Helper()
	if err != nil {
		s.T.Fatalf("week %d: %v", s.week, err)
	}
}
