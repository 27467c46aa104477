package distro_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/files/distro"
)

// TestRPM reads a database that rpm has written.
func TestRPM(t *testing.T) {
	if _, err := exec.LookPath("rpmbuild"); err != nil {
		t.Skip("rpmbuild is not installed")
	}
	dir := t.TempDir()
	run := func(name string, args ...string) {
		t.Helper()
		if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", name, err, out)
		}
	}
	vendors := map[string]string{"glibc": "Rocky Enterprise Software Foundation", "epel-tool": "Fedora Project", "acme": "", "mssql": "Microsoft Corporation"}
	spec := "Name: base\nVersion: 1\nRelease: 1\nSummary: s\nLicense: MIT\nBuildArch: noarch\nAutoReqProv: no\n%description\nd\n%install\n"
	for name := range vendors {
		spec += fmt.Sprintf("printf %s >%%{buildroot}/%s\n", name, name)
	}
	for name, vendor := range vendors {
		if vendor != "" {
			vendor = "Vendor: " + vendor
		}
		spec += strings.ReplaceAll("%package -n NAME\nSummary: s\n"+vendor+"\n%description -n NAME\nd\n%files -n NAME\n/NAME\n", "NAME", name)
	}
	spec = strings.Replace(spec, "%install\n", "%install\nmkdir -p %{buildroot}\n", 1)
	if err := os.WriteFile(filepath.Join(dir, "spec"), []byte(spec), 0o600); err != nil {
		t.Fatal(err)
	}
	run("rpmbuild", "-bb", "--define", "_topdir "+dir, "--define", "__os_install_post %{nil}", filepath.Join(dir, "spec"))
	packages, _ := filepath.Glob(filepath.Join(dir, "RPMS", "noarch", "*.rpm"))
	run("rpm", append([]string{"-i", "--justdb", "--nodeps", "--force-debian", "--dbpath", filepath.Join(dir, "db")}, packages...)...)

	db := distro.Database{"var/lib/rpm/rpmdb.sqlite": filepath.Join(dir, "db", "rpmdb.sqlite")}
	wantSystem(t, db, []string{"glibc", "epel-tool"}, []string{"acme", "mssql"})
	files, err := distro.Read(db, false)
	if err != nil {
		t.Fatal(err)
	}
	if got, _ := files.OriginOf("opt/a", strings.NewReader("glibc")); got.Package != "" {
		t.Errorf("a server has read the rpm database, and found %q", got.Package)
	}
}
