//go:build linux

package e2e

import (
	"net/http"
	"path/filepath"
	"testing"
)

// TestSourcesWithLargeStrings pushes a program of DWARF 4 whose compressed .debug_str has more than 64 MiB. The node has no temporary
// directory besides its data directory.
func TestSourcesWithLargeStrings(t *testing.T) {
	t.Parallel()
	need(t, "objcopy")
	p := compiledProgram{src: diskDir(t), dir: diskDir(t)}
	const first, second = "int main(void) { return 0; }\n", "int second(void) { return 2; }\n"
	write(t, filepath.Join(p.src, "first.c"), first)
	write(t, filepath.Join(p.src, "second.c"), second)
	const script = `printf '.section .debug_str,"MS",@progbits,1\n.fill 65<<20,1,65\n.byte 0\n' | "$0" -c -x assembler -o filler.o - &&
		"$0" -gdwarf-4 -Wl,--build-id -o app first.c filler.o second.c && objcopy --compress-debug-sections app "$1/odd"`
	if r := command(t, "env", "-C", p.src, "sh", "-c", script, need(t, "gcc"), p.dir); r.code != 0 {
		t.Fatalf("gcc: exit %d: %s", r.code, r.stderr)
	}
	c := &cluster{t: t, dir: diskDir(t)}
	n := c.add("n1")
	n.env = append(n.env, "TMPDIR="+filepath.Join(c.dir, "missing"))
	n.start()
	c.waitHealthy(1)
	p.pushSources(t, n.url())
	for name, text := range map[string]string{"first.c": first, "second.c": second} {
		curl(t, n.url()+"/buildid/"+p.id+"/source"+filepath.Join(p.src, name)).want(t, name, http.StatusOK, []byte(text))
	}
}
