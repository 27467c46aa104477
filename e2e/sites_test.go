//go:build linux && slow

package e2e

import (
	"strings"
	"testing"

	"symkeep/internal/api"
)

// compileScript defines `compile OUTPUT FLAGS...`, which builds a library with a new build ID.
const compileScript = `compile() {
	mkdir -p "$(dirname "$1")"
	echo 'int f(int x) { return x + 1; }' | gcc -g -shared -fPIC -Wl,--build-id=uuid -xc - -o "$@"
}
`

// twoSites starts two clusters. In scripts that begin with the returned text, commands use the first one, and $OTHER is the second.
func twoSites(t *testing.T) (script, other string) {
	first := newCluster(t, 1, nil).nodes[0].url()
	other = newCluster(t, 1, nil).nodes[0].url()
	return compileScript + "export SYMKEEP_SERVER=" + first + " OTHER=" + other + "\n", other
}

func TestReleaseCheckRanksUpstreamFiles(t *testing.T) {
	t.Parallel()
	w := newWorkstation(t, map[string]string{"symkeep": bin})
	setup, _ := twoSites(t)
	w.sh(t, setup+`compile main/nolines.so -g0; compile main/lines.so
strip -o nolines.so main/nolines.so; strip -g -o lines.so main/lines.so
symkeep push --product engine --version 1 --server $OTHER main
symkeep upstream add main $OTHER --own
for name in nolines lines; do symkeep push --product $name --version 1 --allow GEN-NOLINES $name.so; done`)
	w.sh(t, setup+`symkeep release check nolines 1 || echo "exit $?"`, "exit 3")
	w.sh(t, setup+"symkeep release check lines 1", "upstream main")
}

func TestExportKeepsPinsAndJobs(t *testing.T) {
	t.Parallel()
	w := newWorkstation(t, map[string]string{"symkeep": bin})
	setup, other := twoSites(t)
	const move = "symkeep fetch --product shop --version '*' -o export 2>&1\nGITLAB_CI=true CI_JOB_URL=https://ci.example/1 CI_JOB_NAME=mover symkeep import export --server $OTHER"
	w.sh(t, setup+`for version in manual tagged late unpinned; do
	compile lib.so
	label=; if [ $version = tagged ]; then label=--label=tag=v1; fi
	GITLAB_CI=true CI_JOB_URL=https://ci.example/1 CI_JOB_NAME=build-$version symkeep push --product shop --version $version $label lib.so
done
symkeep package pin --product shop --version manual --reason 'shipped to a customer' --yes
`+move, "will not restore", "left behind: accepted gaps", "done: 4 packages")
	w.sh(t, setup+"symkeep package pin --product shop --version late --reason afterwards --yes\n"+move, "done: 0 packages")

	c, err := api.NewClient(other)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	page, err := c.Packages(t.Context(), api.PackagesQuery{})
	if err != nil || len(page.Packages) != 4 {
		t.Fatalf("imported packages = %+v, %v, want 4", page.Packages, err)
	}
	pins := map[string]string{"manual": "shipped to a customer", "tagged": "its tag v1", "late": "afterwards"}
	for _, p := range page.Packages {
		want, pinned := pins[p.Version]
		if !strings.Contains(p.Pin, want) || pinned != (p.Pin != "") {
			t.Errorf("pin of %s = %q, want %q", p.Version, p.Pin, want)
		}
		if p.Origin.JobName != "build-"+p.Version {
			t.Errorf("job of %s = %q, want the job that built it", p.Version, p.Origin.JobName)
		}
	}
}
