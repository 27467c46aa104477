//go:build linux && slow

package e2e

import (
	"archive/zip"
	"bytes"
	"crypto/sha1"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"symkeep/e2e/rig"
	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/files/sourcebundle/bundletest"
)

const sentryAssemble, sentryChunks = "POST /api/0/projects/any/app/files/difs/assemble/", "POST /api/0/projects/any/chunks/"

// A meteredUpload sends requests to a new node without the race detector, and measures the node.
type meteredUpload struct {
	t    *testing.T
	node *node
}

func newMeteredUpload(t *testing.T) meteredUpload {
	t.Helper()
	program, err := buildVariant(rig.Variant{})
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster{t: t, dir: diskDir(t), bin: program}
	c.found(1, nil)
	return meteredUpload{t, c.nodes[0]}
}

// send checks that the answer to a request has a text. It returns the processor time of the request and the peak memory of the node.
func (u meteredUpload) send(route, body, want string) (cpu time.Duration, mebibytes int64) {
	u.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	req, _ := http.NewRequestWithContext(u.t.Context(), method, u.node.url()+path, strings.NewReader(body))
	req.Header.Set("Content-Type", "multipart/form-data; boundary=boundary")
	before := u.processorTime()
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		u.t.Fatal(err)
	}
	defer resp.Body.Close()
	if got, err := io.ReadAll(resp.Body); err != nil || !bytes.Contains(got, []byte(want)) {
		u.t.Fatalf("%s = %d %.500s, %v, want %q", route, resp.StatusCode, got, err, want)
	}
	return u.processorTime() - before, highWater(u.node.cmd.Process.Pid) >> 20
}

// processorTime includes the children that have ended. Source: proc_pid_stat(5).
func (u meteredUpload) processorTime() (sum time.Duration) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", u.node.cmd.Process.Pid))
	if err != nil {
		u.t.Fatal(err)
	}
	for _, field := range strings.Fields(string(stat))[13:17] {
		ticks, _ := strconv.Atoi(field)
		sum += time.Duration(ticks) * 10 * time.Millisecond
	}
	return sum
}

// sendChunks sends a symbol file and some bundles, and returns their list.
func (u meteredUpload) sendChunks(bundles ...[]byte) string {
	var entries []string
	for _, file := range append(bundles, fmt.Appendf(nil, "MODULE Linux x86_64 %032X0 app\nPUBLIC 10 0 main\n", 1)) {
		var sums []string
		for chunk := range slices.Chunk(file, upload.ChunkSize) {
			u.send(sentryChunks, uploadForm("file", chunk, 1), "{}")
			sums = append(sums, fmt.Sprintf(`"%x"`, sha1.Sum(chunk)))
		}
		entries = append(entries, fmt.Sprintf(`"%x":{"name":"app.sym","chunks":[%s]}`, sha1.Sum(file), strings.Join(sums, ",")))
	}
	return "{" + strings.Join(entries, ",") + "}"
}

// uploadForm returns a form with some equal parts.
func uploadForm(field string, content []byte, parts int) string {
	part := fmt.Sprintf("--boundary\r\nContent-Disposition: form-data; name=%s; filename=%x\r\n\r\n%s\r\n", field, sha1.Sum(content), content)
	return strings.Repeat(part, parts) + "--boundary--\r\n"
}

// chunkList returns a list of files that have the same number of chunks.
func chunkList(files, chunks int) string {
	entries := make([]string, files)
	for i := range entries {
		entries[i] = fmt.Sprintf(`"%040x":{"name":"a","chunks":[%s]}`, i, strings.Repeat(fmt.Sprintf(`,"%040x"`, i), chunks)[1:])
	}
	return "{" + strings.Join(entries, ",") + "}"
}

// hollowBundle returns a source bundle whose members declare a size, and have no bytes.
func hollowBundle(folder string, members int, size uint64) []byte {
	b := bytes.NewBufferString("SYSB\x02\x00\x00\x00")
	z := zip.NewWriter(b)
	z.SetOffset(int64(b.Len()))
	entries := make([]string, members)
	for i := range entries {
		name := fmt.Sprintf("files/%s/%d.c", folder, i)
		z.CreateRaw(&zip.FileHeader{Name: name, UncompressedSize64: size})
		entries[i] = fmt.Sprintf(`%q:{"path":"/%[1]s"}`, name)
	}
	manifest, _ := z.Create("manifest.json")
	fmt.Fprintf(manifest, `{"files":{%s}}`, strings.Join(entries, ","))
	z.Close()
	return b.Bytes()
}

// TestUploaderLimits sends input just past each limit. It limits processor time, because other tests run at the same time.
func TestUploaderLimits(t *testing.T) {
	t.Parallel()
	u := newMeteredUpload(t)
	const nuget, breakpad, sources = "PUT /api/nuget/symbols/", "POST /api/breakpad/app", catalog.MaxSourceFiles
	nupkg := func(spec string) string {
		return uploadForm("package", bytes.TrimPrefix(bundletest.Members(map[string]string{"a.nuspec": spec}), []byte("SYSB\x02\x00\x00\x00")), 1)
	}
	for _, tt := range []struct{ limit, route, body, want string }{
		{"parts of a form", sentryChunks, uploadForm("file", []byte("a"), 101), "limit of 100 parts"},
		{"bytes of a field", breakpad, uploadForm("version", make([]byte, catalog.MaxText+1), 1), "field version exceeds the limit"},
		{"bytes of a completion", breakpad + "/v1/uploads/a:complete", strings.Repeat(" ", 16<<10+1), "the limit is 16384"},
		{"depth of a .nuspec", nuget, nupkg(strings.Repeat("<a>", 33)), "more than 32 levels"},
		{"bytes of a .nuspec", nuget, nupkg(strings.Repeat(" ", 1<<20+1)), "must contain an ID and a version"},
		{"bytes of a chunk", sentryChunks, uploadForm("file", make([]byte, upload.ChunkSize+1), 1), "maximum chunk size"},
		{"bytes of a list", sentryAssemble, strings.Repeat(" ", 8<<20+1), "the limit is 8388608"},
		{"chunks of a file", sentryAssemble, chunkList(1, 8193), "expected 1 to 8192"},
		{"short chunks of a file", sentryAssemble, `{"":{"chunks":[` + strings.Repeat("0,", 4_000_000) + "0]}}", "expected 1 to 8192"},
		{"chunks of a list", sentryAssemble, chunkList(upload.MaxChunks+1, 1), "more than 50000 chunks"},
		{"bytes of a manifest", sentryAssemble, u.sendChunks(bundletest.Members(map[string]string{"manifest.json": strings.Repeat(" ", 32<<20+1)})), "bytes in manifest"},
		{"bytes of sources", sentryAssemble, u.sendChunks(hollowBundle("a", 256, catalog.MaxSourceFile), hollowBundle("b", 1, 1)), "8589934593 bytes"},
		{"members of a bundle", sentryAssemble, u.sendChunks(hollowBundle("a", sources+1, 1)), "the limit is 20000"},
		{"members of all bundles", sentryAssemble, u.sendChunks(hollowBundle("a", sources, 1), hollowBundle("b", 1, 1)), "200001 source files"},
	} {
		cpu, memory := u.send(tt.route, tt.body, tt.want)
		if t.Logf("%s: %v, %d MiB", tt.limit, cpu, memory); cpu > 5*time.Second || memory > 200 {
			t.Errorf("%s: want at most 5s and 200 MiB", tt.limit)
		}
	}
}

// TestBundleGrowth compares the costs of two bundles, from the assembly to the verdict.
func TestBundleGrowth(t *testing.T) {
	t.Parallel()
	measure := func(members int) (time.Duration, int64) {
		texts := map[string]string{}
		for i := range members {
			texts[fmt.Sprintf("/src/%d.c", i)] = fmt.Sprintf("int a%d;", i)
		}
		u := newMeteredUpload(t)
		cpu, memory := u.send(sentryAssemble, u.sendChunks(bundletest.Sources(texts)), ": good")
		t.Logf("%d members: %v, %d MiB", members, cpu, memory)
		return cpu, memory
	}
	cpu, memory := measure(200)
	if moreCPU, moreMemory := measure(2000); moreCPU > 12*cpu || moreMemory > 12*memory {
		t.Error("ten times the members cost more than twelve times as much")
	}
}
