//go:build linux && slow

package e2e

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/fulltest"
)

func TestKillValidator(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	file := makeHugeELF(t, filepath.Join(c.dir, "large.debug"), 192<<20)
	p := startPush(t, urls(c.nodes...), "large", file)
	client, err := api.NewClient(c.nodes[0].url())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	var pkg catalog.PackageID
	var victim *node
	for deadline := time.Now().Add(hangLimit); victim == nil; {
		time.Sleep(10 * time.Millisecond) // much shorter than the validation
		page, err := client.Packages(t.Context(), api.PackagesQuery{})
		if err != nil || time.Now().After(deadline) {
			t.Fatalf("no claim seen: %v", err)
		}
		for _, q := range page.Packages {
			if q.Claim != nil {
				pkg, victim = q.ID, c.byID(t, q.Claim.Node)
			}
		}
	}
	victim.kill()
	killed := time.Now()
	other := c.running()[0]
	var st api.PackageStatus
	eventually(t, other.name+" has applied the commit", func() (err error) {
		if st, err = other.packageStatus(t, pkg); err == nil && st.State == catalog.StateOpen {
			err = fmt.Errorf("package is %s", st.State)
		}
		return err
	})
	if st.State != catalog.StateCommitted {
		t.Fatalf("package is %q right after its validator %s was killed, want committed", st.State, victim.name)
	}
	r := p.wait(t)
	if r.code != 0 {
		t.Fatalf("push: exit status %d, want 0\n%s", r.code, tail([]byte(r.stderr), 3000))
	}
	if took := time.Since(killed); fulltest.TooSlow(took, 2*time.Minute) {
		t.Errorf("the verdict came %v after the kill, want at most 2 minutes", took)
	}
	res := good(t, r)
	t.Logf("killed %s while it validated; verdict %v later", victim.name, time.Since(killed).Round(10*time.Millisecond))
	if st, err := other.packageStatus(t, pkg); err != nil || st.State != catalog.StateGood {
		t.Errorf("package is %q, want good: %v", st.State, err)
	}
	checkServed(t, keysOf(t, res), c.running()...)
	victim.start()
	c.waitHealthy(3)
	checkServed(t, keysOf(t, res), victim)
}
