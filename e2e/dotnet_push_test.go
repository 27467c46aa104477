//go:build linux

package e2e

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/files/container/containertest"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/fulltest"
)

// These tests use generated files, so they need no .NET SDK. dotnet_publish_test.go repeats the main cases with a real one.

type fileSet = map[string][]byte

// generatedAssembly returns an assembly and its PDB. Different builds with the same timestamp share their key.
func generatedAssembly(name string, timestamp uint32, build byte, published bool) (dll, pdb []byte) {
	guid := symid.GUID{build, byte(timestamp), 1}
	record := symfiletest.CodeView{GUID: guid, Age: 1, Path: "/_/obj/" + name + ".pdb", Portable: true, Stamp: 7}
	dll = symfiletest.PE{Timestamp: timestamp, ILOnly: true, ReadyToRun: published, Records: []symfiletest.CodeView{record}}.Bytes()
	dll[symfiletest.PETextOff] = build
	return dll, symfiletest.PortablePDB{GUID: guid, Stamp: 7, Methods: 1, SourceLink: true}.Bytes()
}

func generatedImage(timestamp uint32, pdb string) []byte {
	record := symfiletest.CodeView{GUID: symid.GUID{byte(timestamp), 0, 2}, Age: 1, Path: pdb}
	return symfiletest.PE{Timestamp: timestamp, Records: []symfiletest.CodeView{record}}.Bytes()
}

func imagePath(name string, timestamp uint32) string {
	return fmt.Sprintf("/%s/%08X3000/%s", name, timestamp, name)
}

type dotnetNode struct{ *node }

// push pushes files, and compares the codes of the errors and warnings with want.
func (n dotnetNode) push(t *testing.T, want, args string, files fileSet) api.Result {
	t.Helper()
	dir := t.TempDir()
	for name, content := range files {
		write(t, filepath.Join(dir, name), string(content))
	}
	out := symkeep(t, append([]string{"push", "--json", "--server", n.url(), dir}, strings.Fields(args)...)...)
	var result api.Result
	lines := strings.Split(strings.TrimSpace(out.stdout), "\n")
	if err := json.Unmarshal([]byte(lines[len(lines)-1]), &result); err != nil {
		t.Fatalf("push %s: %v\n%s%s", args, err, out.stdout, out.stderr)
	}
	var codes []string
	for _, file := range result.Files {
		for _, f := range file.Findings {
			if f.Severity != catalog.Info {
				codes = append(codes, string(f.Severity)+" "+f.Code)
			}
		}
	}
	slices.Sort(codes)
	if got := strings.Join(slices.Compact(codes), ", "); got != want || (out.code != 0) != strings.Contains(want, "error") {
		t.Errorf("push %s = exit %d with %q, want %q\n%s", args, out.code, got, want, lines[len(lines)-1])
	}
	return result
}

func (n dotnetNode) wantServed(t *testing.T, path string, want []byte) {
	t.Helper()
	if status, body := get(t, n.node, path); status != http.StatusOK || !bytes.Equal(body, want) {
		t.Errorf("GET %s = %d with other bytes than expected", path, status)
	}
}

func TestDotnetPush(t *testing.T) {
	fulltest.Only(t)
	t.Parallel()
	n := dotnetNode{newCluster(t, 1, nil).nodes[0]}
	t.Run("clients", n.clients)
	t.Run("published form", n.publishedForm)
	t.Run("runtime", n.runtime)
	t.Run("bundle", n.bundle)
}

func (n dotnetNode) clients(t *testing.T) {
	for _, timestamp := range []uint32{0x0abcdef1, 0x00abcde2, 0x1233, 4} {
		dll, pdb := generatedAssembly("Short", timestamp, 1, false)
		result := n.push(t, "", "--product clients --version 1", fileSet{"Short.dll": dll, "Short.pdb": pdb})
		if findings := result.Files[0].Findings; len(findings) > 0 {
			t.Errorf("an assembly with a mapped path has the findings %v", findings)
		}
		perfView := fmt.Sprintf("/Short.dll/%x3000/Short.dll", timestamp)
		n.wantServed(t, perfView, dll)
		mustRun(t, 0, "", "find", "--server", n.url(), perfView)
	}

	dll, pdb := generatedAssembly("Probe", 5, 1, false)
	probe := fmt.Sprintf("/Probe.pdb/%s1/Probe.pdb", symid.GUID{1, 5, 1})
	isMissing := func() bool {
		if status, _ := get(t, n.node, probe); status != http.StatusNotFound {
			t.Errorf("GET %s = %d, want 404", probe, status)
		}
		return strings.Contains(strings.ToLower(symkeep(t, "missing", "--json", "--server", n.url()).stdout), "probe.pdb")
	}
	n.push(t, "", "--product clients --version 2", fileSet{"Probe.dll": dll}) // it has no methods, so it needs no PDB
	if !isMissing() {
		t.Error("a PDB that was not pushed is not listed as missing")
	}
	n.push(t, "", "--product clients --version 2", fileSet{"Probe.dll": dll, "Probe.pdb": pdb})
	if isMissing() {
		t.Error("the request that precedes the one for a portable PDB is listed as missing")
	}
	mustRun(t, 0, "", "find", "--server", n.url(), probe)
	mustRun(t, 0, "", "fetch", "--server", n.url(), "-o", t.TempDir(), probe)
}

func (n dotnetNode) publishedForm(t *testing.T) {
	const built, published, publishedAgain = 1, 2, 3
	const warns = "warning GEN-SAME-ID"
	type push struct {
		build      byte
		args, want string
	}
	for i, tt := range []struct {
		pushes []push
		served byte
	}{
		{[]push{{built, "", ""}, {published, "--deny GEN-SAME-ID", ""}, {built, "", ""}, {published, "", ""}}, published},
		{[]push{{published, "", ""}, {built, "", ""}}, published},
		{[]push{{built, "", ""}, {published, "--version 2", warns}}, built},
		{[]push{{built, "", ""}, {published, "--product other", warns}}, built},
		{[]push{{built, "--label commit=aaaaaaa", ""}, {published, "--label commit=bbbbbbb", warns}}, built},
		{[]push{{built, "", ""}, {built, "--version 2", ""}, {published, "--version 2", warns}}, built},
		{[]push{{built, "--version 0", ""}, {built, "", ""}, {published, "--version 0", warns}}, built},
		{[]push{{built, "", ""}, {published, "", ""}, {publishedAgain, "--version 2", warns}}, published},
		{[]push{{built, "--version 0", ""}, {published, "--version 0", ""}, {built, "", warns}, {published, "", ""}}, published},
	} {
		timestamp, product := uint32(0x50000010+i), fmt.Sprint("form", i)
		for _, p := range tt.pushes {
			dll, pdb := generatedAssembly("App", timestamp, p.build, p.build != built)
			dir := fmt.Sprint(p.build, "/") // so that the release check does not take one push for a repetition of the other
			n.push(t, p.want, "--product "+product+" --version 1 "+p.args, fileSet{dir + "App.dll": dll, dir + "App.pdb": pdb})
		}
		want, _ := generatedAssembly("App", timestamp, tt.served, tt.served != built)
		n.wantServed(t, imagePath("App.dll", timestamp), want)
		if tt.served == published {
			mustRun(t, 0, "", "release", "check", "--server", n.url(), product, "1")
		}
	}

	original, originalPDB := generatedAssembly("App", 0x50000021, built, false)
	trimmed, trimmedPDB := generatedAssembly("App", 0x50000021, published, true)
	n.push(t, "", "--product deleted --version 1", fileSet{"App.dll": original, "App.pdb": originalPDB})
	last := n.push(t, "", "--product deleted --version 1", fileSet{"App.dll": trimmed, "App.pdb": trimmedPDB})
	mustRun(t, 0, "", "package", "delete", "--server", n.url(), string(last.Package))
	n.wantServed(t, imagePath("App.dll", 0x50000021), original)

	dll, pdb := generatedAssembly("App", 0x50000020, built, false)
	shipped, shippedPDB := generatedAssembly("App", 0x50000020, published, true)
	n.push(t, "", "--product both --version 1", fileSet{"App.dll": dll, "App.pdb": pdb, "publish/App.dll": shipped, "publish/App.pdb": shippedPDB})
	n.wantServed(t, imagePath("App.dll", 0x50000020), shipped)
}

func (n dotnetNode) runtime(t *testing.T) {
	const coreclr = 0x50000030
	const args = "--product runtime --require lines --version "
	dll, pdb := generatedAssembly("App", 0x50000031, 1, false)
	library, _ := generatedAssembly("System.Linq", 0x50000032, 1, true)
	files := fileSet{
		"App.dll": dll, "App.pdb": pdb, "App.exe": generatedImage(0x50000033, "apphost.pdb"), "System.Linq.dll": library,
		"coreclr.dll": generatedImage(coreclr, "coreclr.pdb"), "other/coreclr.dll": generatedImage(0x50000034, "coreclr.pdb"),
	}
	names := []string{"mscordaccore.dll", "mscordaccore_amd64_amd64_8.0.23.53103.dll", "mscordbi.dll"}
	for i, name := range names {
		files[name] = generatedImage(uint32(0x50000035+i), "mscordaccore.pdb")
	}
	n.push(t, "", args+"1", files)
	for _, name := range names {
		n.wantServed(t, imagePath(name, coreclr), files[name])
		if status, _ := get(t, n.node, imagePath(name, 0x50000034)); status != http.StatusNotFound {
			t.Errorf("%s under the ID of another runtime = %d, want 404", name, status)
		}
	}
	for _, name := range []string{"App.exe", "App.dll", "mscordbi.dll"} {
		files[name] = append(files[name], "a new signature"...)
	}
	n.push(t, "", args+"2", files)

	files["App.exe"] = containertest.DotnetLauncher(generatedImage(0x50000039, "rebuilt.pdb"))
	n.push(t, "", args+"3", files)
	mustRun(t, 0, "", "release", "check", "--server", n.url(), "runtime", "3")

	files["System.Shop.dll"] = shopAssembly(t)
	n.push(t, "error GEN-NOLINES", args+"4", files)
	n.push(t, "error GEN-NOLINES", args+"5", fileSet{"coreclr.dll": files["coreclr.dll"]})
}

// shopAssembly returns a real assembly whose PDB is never pushed.
func shopAssembly(t *testing.T) []byte {
	t.Helper()
	b, err := os.ReadFile("../internal/symfile/portablepdb/testdata/Shop.dll")
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func (n dotnetNode) bundle(t *testing.T) {
	const args = "--product bundle --require lines --version "
	host, vendor := generatedImage(0x50000040, "singlefilehost.pdb"), shopAssembly(t)
	dll, pdb := generatedAssembly("App", 0x50000041, 1, false)
	bundle := containertest.DotnetBundle(host, 6, fileSet{
		"App.dll": dll, "Vendor.dll": vendor, "Truncated.dll": vendor[:2000], "Empty.dll": nil, "../Outside.dll": vendor,
		"Text.dll": []byte("text"), "data.zip": []byte("PK\x03\x04"),
	})
	n.push(t, "", args+"1", fileSet{"App.exe": bundle, "App.pdb": pdb})
	n.wantServed(t, imagePath("App.dll", 0x50000041), dll)
	n.wantServed(t, imagePath("App.exe", 0x50000040), bundle)
	mustRun(t, 0, "", "release", "check", "--server", n.url(), "bundle", "1")
	mustRun(t, 0, "", "fetch", "--server", n.url(), "--product", "bundle", "--version", "1", "-o", t.TempDir())
	n.push(t, "", args+"2", fileSet{"renamed.exe": bundle, "App.pdb": pdb})

	for methods := range 2 { // two different third-party PDBs with the same ID
		record := symfiletest.CodeView{GUID: symid.GUID{9}, Age: 1, Path: "Embedded.pdb", Portable: true, Stamp: 7}
		embedded := symfiletest.PortablePDB{GUID: record.GUID, Stamp: 7, Methods: 1 + methods}.Bytes()
		library := symfiletest.PE{Timestamp: 0x50000042, ILOnly: true, Records: []symfiletest.CodeView{record}, Embedded: embedded}.Bytes()
		other := containertest.DotnetBundle(host, 2, fileSet{"App.dll": dll, "Embedded.dll": library})
		n.push(t, "", args+"2", fileSet{"App.exe": other, "App.pdb": pdb})
	}

	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	w.Write(bundle)
	w.Close()
	n.push(t, "", args+"3", fileSet{"App.exe.gz": compressed.Bytes(), "App.pdb": pdb})

	n.push(t, "error GEN-CONTAINER, error GEN-NOLINES", args+"4", fileSet{"App.exe": bundle[:len(bundle)-9]})
	withoutPDB := containertest.DotnetBundle(host, 6, fileSet{"Shop.dll": vendor})
	n.push(t, "error GEN-NOLINES", args+"5", fileSet{"Shop.exe": withoutPDB})
	n.push(t, "error GEN-NOLINES", args+"6", fileSet{"renamed.exe": withoutPDB})
}
