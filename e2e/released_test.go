//go:build linux && slow

package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/testenv/released"
	"symkeep/raftfsm"
)

// TestReleasedData starts this version on the cluster that each release has left, and on its backup. Data below the previous feature
// level must be raised without an operator. Every node must then respond as the release did, and retention must not delete more.
func TestReleasedData(t *testing.T) {
	for _, release := range released.All {
		t.Run(release.Commit, func(t *testing.T) {
			if !inOwnNetwork(t) {
				return
			}
			c := newReleasedCluster(t, release)
			restored := c.restore() // before the cluster writes to its bucket
			members := c.startMembers()
			if release.Level == raftfsm.PreviousFeature {
				c.verify(raftfsm.PreviousFeature, members...)
				c.run(members[0], "cluster", "feature", "raise")
			}
			c.verify(raftfsm.MaxFeature, members...)
			switch release.Commit {
			case "08e4caf":
				c.checkEmails(members[0])
			case "424772a":
				c.checkRestoredKey(members[0])
			}
			c.pushNew(members[0])
			c.stopAndCheck(members...)

			if restored != nil {
				restored.start()
				c.verifyRestored(restored)
				c.stopAndCheck(restored)
			}
			noPanics(t, c.cluster)
		})
	}
}

// inOwnNetwork reports whether the test runs in its own network namespace. If not, it runs the test again in one. The stored members,
// upstreams and webhooks have loopback addresses, at which other programs of this machine may listen.
func inOwnNetwork(t *testing.T) bool {
	const marker = "SYMKEEP_E2E_OWN_NETWORK"
	if os.Getenv(marker) != "" {
		return true
	}
	needRoot(t)
	need(t, "ip")
	t.Parallel()
	pattern := "^" + strings.ReplaceAll(t.Name(), "/", "$/^") + "$"
	again := exec.CommandContext(t.Context(), need(t, "unshare"), "--net", "sh", "-c", `ip link set lo up && exec "$@"`, "sh",
		os.Args[0], "-test.v", "-test.run", pattern)
	again.Env = append(os.Environ(), marker+"=1", "SYMKEEP_BIN="+bin)
	switch out, err := again.CombinedOutput(); {
	case err != nil:
		t.Errorf("%v\n%s", err, out)
	case !strings.Contains(string(out), "--- PASS: "+t.Name()):
		t.Skipf("%s", out)
	}
	return false
}

type releasedCluster struct {
	*cluster
	data      released.Data
	flags     []string // of every node
	bucketKey string   // the path of the credentials file
	mailbox   *mailbox // only for the release with queued emails
}

// storedBucket is the URL in the catalogs. Nodes reach it through HTTP_PROXY.
const storedBucket = "s3://symbols/prod?endpoint=http://s3.localhost:16999"

func newReleasedCluster(t *testing.T, release released.Release) *releasedCluster {
	c := &releasedCluster{cluster: &cluster{t: t, dir: diskDir(t)}, bucketKey: buckettest.Credentials(t)}
	c.data = release.Unpack(t, c.dir)
	c.flags = []string{"--bucket-credentials-file", c.bucketKey}
	if c.data.Has("nodes/secrets") {
		c.flags = append(c.flags, "--upstream-secrets", c.data.Path("nodes/secrets"), "--notify-secrets", c.data.Path("nodes/secrets"))
	}
	if release.Commit == "08e4caf" {
		c.mailbox = newMailbox(t)
		c.flags = append(c.flags, c.mailbox.flags()...)
	}
	t.Setenv("HTTP_PROXY", c.serveObjects())
	t.Setenv("NO_PROXY", "")
	t.Setenv("no_proxy", "")
	t.Setenv("SYMKEEP_TOKEN", c.data.Token("operator"))
	return c
}

// serveObjects starts a server that plays the stored bucket and upstream, and returns its URL.
func (c *releasedCluster) serveObjects() string {
	routes := http.NewServeMux()
	routes.Handle("/symbols/", buckettest.NewMemory())
	routes.Handle("/public/", http.FileServer(http.Dir(c.data.Path("objects"))))
	server := httptest.NewServer(routes)
	c.t.Cleanup(server.Close)
	if !c.data.Has("objects") {
		return server.URL
	}
	client := (&buckettest.Server{DirectURL: "s3://symbols/prod?endpoint=" + server.URL, CredentialsFile: c.bucketKey}).Open(c.t)
	objects := os.DirFS(c.data.Path("objects/symbols/prod"))
	err := fs.WalkDir(objects, ".", func(key string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(objects, key)
		if err != nil {
			return err
		}
		return client.Put(c.t.Context(), key, bytes.NewReader(content), int64(len(content)))
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return server.URL
}

func (c *releasedCluster) addNode(name string) *node {
	n := c.add(name, c.flags...)
	n.dir = c.data.Path("nodes", name)
	return n
}

// addMembers prepares the stored nodes. All their addresses have changed, so each is told where the others are.
func (c *releasedCluster) addMembers() (members []*node) {
	var seeds []string
	for _, name := range c.data.Nodes {
		n := c.addNode(name)
		members, seeds = append(members, n), append(seeds, n.gossip)
	}
	for _, n := range members {
		n.flags = append(n.flags, "--join", strings.Join(seeds, ","))
	}
	return members
}

func (c *releasedCluster) startMembers() []*node {
	members := c.addMembers()
	for _, n := range members {
		n.start()
	}
	return members
}

// restore prepares a node from the release's bucket, or else from its backup file. It returns nil if there is neither.
func (c *releasedCluster) restore() *node {
	source := c.data.Path(c.data.Backup)
	switch {
	case c.data.Has("objects/symbols/prod/chain"):
		source = storedBucket
	case c.data.Backup == "":
		return nil
	}
	n := c.addNode("restored")
	mustRun(c.t, 0, "", "backup", "restore", source, "--bucket-credentials-file", c.bucketKey, "--data-dir", n.dir)
	return n
}

func (c *releasedCluster) run(n *node, args ...string) string {
	c.t.Helper()
	return mustRun(c.t, 0, "", append(args, "--server", n.url())...).stdout
}

// query runs a command that prints one JSON object.
func query[T any](t testing.TB, n *node, args ...string) (result T, err error) {
	t.Helper()
	r := symkeep(t, append(args, "--json", "--server", n.url())...)
	if err := json.Unmarshal([]byte(r.stdout), &result); err != nil {
		return result, fmt.Errorf("%q: exit status %d: %s: %w", args, r.code, r.stderr, err)
	}
	return result, nil
}

func (c *releasedCluster) waitLevel(n *node, want int) {
	c.t.Helper()
	eventually(c.t, n.name+" is ready", n.ready)
	eventually(c.t, fmt.Sprintf("%s uses feature level %d", n.name, want), func() error {
		st, err := query[api.FeatureStatus](c.t, n, "cluster", "feature")
		if err == nil && st.Level != want {
			return fmt.Errorf("level %d", st.Level)
		}
		return err
	})
}

// waitReachesAll waits until a node knows the new addresses of the others, because only one node has each file from an upstream.
func (c *releasedCluster) waitReachesAll(n *node) {
	c.t.Helper()
	eventually(c.t, n.name+" reaches all members", func() error {
		st, err := query[api.ClusterStatus](c.t, n, "cluster", "status")
		for _, member := range st.Nodes {
			if !member.Running() {
				return fmt.Errorf("%s is %s", member.Name, member.State)
			}
		}
		return err
	})
}

func (c *releasedCluster) verify(level int, members ...*node) {
	c.t.Helper()
	for _, n := range members {
		c.waitLevel(n, level)
		c.waitReachesAll(n)
	}
	for _, n := range members {
		c.checkAnswers(n, c.data.Answers())
	}
	lagging := members[len(members)-1]
	c.checkPackages(lagging)
	c.checkRetention(lagging)
}

// notInBackups matches the files that came from an upstream, or that were pushed or purged after the backup.
var notInBackups = map[string]*regexp.Regexp{
	"424772a": regexp.MustCompile(`^/(vendor\.|buildid/058386981a25800b0f88d1ca72838b07f3e988cf/)`),
	"a2a8f5d": regexp.MustCompile(`^/(vendor|secret|late)`),
}

func (c *releasedCluster) verifyRestored(n *node) {
	c.t.Helper()
	level := raftfsm.MaxFeature
	if c.data.Level == raftfsm.PreviousFeature {
		level = raftfsm.PreviousFeature
	}
	c.waitLevel(n, level)
	absent := notInBackups[c.data.Commit]
	isAbsent := func(a released.Answer) bool { return absent != nil && absent.MatchString(a.Path) }
	c.checkAnswers(n, slices.DeleteFunc(c.data.Answers(), isAbsent))
}

// mayBeClosed reports whether later versions may refuse a request: source files and the files of an upstream with a secret need a
// token that allows them.
func (c *releasedCluster) mayBeClosed(a released.Answer) bool {
	isSource := strings.Contains(a.Path, "/source/") || strings.Contains(a.Path, "/sha1-")
	isAnonymous := a.Reader == released.Nobody && c.data.Has("expect/tokens")
	return (isSource && a.Result == released.NotFound) || (isAnonymous && (isSource || strings.HasPrefix(a.Path, "/vendor.")))
}

func (c *releasedCluster) checkAnswers(n *node, answers []released.Answer) {
	c.t.Helper()
	for _, a := range answers {
		if a.Reader == "ci" && a.Result != released.NotFound { // this scoped token read all products' symbols then, as only an unscoped one does now
			a.Reader = "operator"
		}
		got := c.download(n, c.data.Token(a.Reader), a.Path)
		isRefusal := slices.Contains([]string{"401", "403", "404"}, got)
		if !strings.HasPrefix(got, a.Result) && !(isRefusal && c.mayBeClosed(a)) {
			c.t.Errorf("%s: %s gets %s for %s, want %s", n.name, a.Reader, got, a.Path, a.Result)
		}
	}
}

// download returns the SHA-256 of a file, or else the status. It retries, because a node that has just started resets connections.
func (c *releasedCluster) download(n *node, token, path string) (result string) {
	c.t.Helper()
	eventually(c.t, n.name+" responds to "+path, func() error {
		req, err := http.NewRequestWithContext(c.t.Context(), http.MethodGet, n.url()+path, nil)
		if err != nil {
			return fatalError{err}
		}
		if token != "" {
			req.Header.Set("Authorization", "Bearer "+token)
		}
		resp, err := singleUse.RoundTrip(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		result = fmt.Sprint(resp.StatusCode)
		if resp.StatusCode == http.StatusOK {
			result = hashOf(c.t, resp.Body)
		}
		return nil
	})
	return result
}

func (c *releasedCluster) checkPackages(n *node) {
	c.t.Helper()
	states := map[catalog.PackageID]catalog.State{}
	listed := c.run(n, "package", "list", "--limit", "0", "--json") + c.run(n, "package", "list", "--state", "expired", "--json")
	for line := range strings.Lines(listed) {
		var p catalog.Package
		if err := json.Unmarshal([]byte(line), &p); err != nil {
			c.t.Fatal(err)
		}
		states[p.ID] = p.State
	}
	for id, want := range c.data.Packages() {
		if states[id] != want {
			c.t.Errorf("%s: package %s is %q, want %s", n.name, id, states[id], want)
		}
	}
}

func (c *releasedCluster) checkRetention(n *node) {
	c.t.Helper()
	deletions := 0
	for rule, before := range c.data.Deletions() {
		preview, err := query[api.RetentionPreview](c.t, n, "retention", "preview", "--limit", "1000", rule)
		if err != nil {
			c.t.Fatal(err)
		}
		for _, d := range preview.Listed {
			if d.Delete && !slices.Contains(before, string(d.Package)) {
				c.t.Errorf("the rule %q deletes package %s, which it kept before the upgrade", rule, d.Package)
			}
		}
		deletions += preview.Delete
	}
	if deletions == 0 && len(c.data.Deletions()["last=1"]) > 0 {
		c.t.Error("retention no longer deletes anything")
	}
}

// checkEmails expects the queued email of each verdict, and one about a new good package, as at feature level 4.
func (c *releasedCluster) checkEmails(n *node) {
	t := c.t.(*testing.T)
	c.mailbox.start(t)
	waiting := []catalog.PackageID{mustPush(t, n.url(), "mailed", makePackage(t, c.dir, "mailed")).Package}
	for id, state := range c.data.Packages() {
		if state != catalog.StateOpen {
			waiting = append(waiting, id)
		}
	}
	c.run(n, "notify", "retry")
	eventually(t, "every verdict is mailed", func() error {
		for _, m := range c.mailbox.messages(t) {
			waiting = slices.DeleteFunc(waiting, func(id catalog.PackageID) bool { return strings.Contains(m.Header.Get("Message-ID"), string(id)) })
		}
		if len(waiting) > 0 {
			return fmt.Errorf("no email about %v", waiting)
		}
		return nil
	})
}

// checkRestoredKey expects that the readers of a product get its file again, which had lost its key to another product.
func (c *releasedCluster) checkRestoredKey(n *node) {
	const path = "/core/000000000000000000000000000000050/core.sym"
	const sum = "16d6da77e6807d40bc9094eab97df72b29bf13126f0f329490820e0a389d3574"
	token := strings.TrimSpace(c.run(n, "token", "create", "--debugger", "--product", "plugin", "plugin-debugger"))
	eventually(c.t, "the key is restored", func() error {
		if got := c.download(n, token, path); got != sum {
			return fmt.Errorf("got %s", got)
		}
		return nil
	})
	c.checkAnswers(n, c.data.Answers())
}

func (c *releasedCluster) pushNew(n *node) {
	c.t.Helper()
	for path, sum := range keysOf(c.t, mustPush(c.t, n.url(), "fresh", makePackage(c.t, c.dir, "fresh"))) {
		c.checkAnswers(n, []released.Answer{{Reader: "operator", Path: path, Result: sum}})
	}
}

func (c *releasedCluster) stopAndCheck(nodes ...*node) {
	c.t.Helper()
	for _, n := range nodes {
		n.stop()
	}
	for _, n := range nodes {
		if reason, err := os.ReadFile(filepath.Join(n.dir, "diverged")); err == nil {
			c.t.Errorf("%s has diverged: %s", n.name, reason)
		}
		mustRun(c.t, 0, "", "fsck", "--data-dir", n.dir)
	}
}
