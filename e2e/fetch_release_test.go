//go:build linux && slow

package e2e

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/render/tools"
)

// twoJobsScript pushes two builds with the same paths, for programs and sources, and a third in an archive with its sources.
const twoJobsScript = `mkdir out; push="symkeep push --product shop --version 1 --sources"
for job in 1 2; do
	echo "static int a(void) { return $job; }" >a.h; echo "static int b(void) { return 0; }" >A.h; echo 'static int c(void) { return 0; }' >'aux.h'
	echo "int main(void) { return a() + b() + c(); } // job $job" >'m 100%.c'
	gcc -g -Wl,--build-id -include a.h -include A.h -include aux.h -o out/app 'm 100%.c'; strip -o app$job out/app
	$push --label job=$job --comment "job $job" out
done
mkdir src; echo 'int f(void) { return 3; }' >src/f.c; gcc -g -shared -Wl,--build-id -ffile-prefix-map="$PWD"= -o f.so "$PWD/src/f.c"
tar czf all.tgz f.so src; $push all.tgz
symkeep push --product shop --version 2 f.so`

// TestFetchRelease downloads a version, and imports it into an empty cluster.
func TestFetchRelease(t *testing.T) {
	t.Parallel()
	w := newWorkstation(t, map[string]string{"symkeep": bin})
	from, to := newCluster(t, 1, nil).nodes[0].url(), newCluster(t, 1, nil).nodes[0].url()
	old, empty := "export SYMKEEP_SERVER="+from+"\n", "export SYMKEEP_SERVER="+to+"\n"
	f := newFixture(t, "release")
	w.sh(t, old+twoJobsScript+"\nsymkeep push --product shop --version 1 --sources "+tools.Sh.Word(f.path("good", "windows", "app.pdb")))
	const fetch = "symkeep fetch --product shop --version 1 -o release"
	w.sh(t, old+fetch, "4 of 4 packages complete")
	w.sh(t, empty+`echo changed >"$(find release -name app.c)"; symkeep import release || echo "exit $?"`, "missing, unreadable or changed", "exit 3")
	w.sh(t, old+fetch, "downloaded 1 file,")
	w.sh(t, empty+"symkeep import release", "done: 1 package")
	w.sh(t, empty+"mv release moved; symkeep import moved", "done: 0 packages")
	if got, want := releaseContent(t, to), releaseContent(t, from); !slices.Equal(got, want) || len(want) != 14 {
		t.Errorf("the new cluster has\n%s\nwant these, which are 14:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	for _, job := range []string{"1", "2"} {
		w.sh(t, settings(w.sh(t, empty+"symkeep fetch --sources -o symbols app"+job), "Command for gdb", "")[1]+" -batch -ex 'list main'", "// job "+job)
	}
	w.sh(t, empty+"symkeep fetch --sources -o both 'app[12]' 2>&1", "may use different versions of")

	id := strings.Split(f.ids["PDB_KEY"], "/")[1]
	w.sh(t, empty+"symkeep fetch --sources -o id "+id+"; test -s id/"+f.ids["PDB_KEY"], "sources: 1 of", ".srcpath")
	w.sh(t, empty+"echo f.so+0x1100 | symkeep fetch - --product shop --version 1 -o text", "1 of 1 module complete", "gdb, before")
	mustRun(t, 1, "no good package", "fetch", "--product", "shop", "--version", "2", "-o", t.TempDir(), "--server", to)
}

// releaseContent returns a line for each file of version 1.
func releaseContent(t *testing.T, server string) (lines []string) {
	c, err := api.NewClient(server)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	packages, _ := c.Packages(t.Context(), api.PackagesQuery{Version: "1"})
	for _, p := range packages.Packages {
		files, _ := c.Files(t.Context(), p.ID, -1)
		for _, f := range files.Files {
			keys, _ := json.Marshal(f.Keys)
			lines = append(lines, fmt.Sprintln(p.Product, p.State, p.Labels["job"], p.Comment, p.Built().Unix(), f.Path, f.Source, f.SHA256, f.Quality, string(keys)))
		}
	}
	return lines
}
