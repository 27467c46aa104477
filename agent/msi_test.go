package agent_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/agent"
	"symkeep/internal/files/extract"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/testenv/tooltest"
)

// buildExternalMSI packs shop.pdb into shop.msi, and moves its cabinet out.
const buildExternalMSI = `set -e
guid=12345678-1234-1234-1234-111111111111
cat >shop.wxs <<END
<Wix xmlns="http://schemas.microsoft.com/wix/2006/wi">
<Product Id="*" Name="Shop" Language="1033" Version="1.0.0" Manufacturer="Acme" UpgradeCode="$guid">
<Package InstallerVersion="200" Compressed="yes"/><Media Id="1" Cabinet="a.cab" EmbedCab="yes"/>
<Directory Id="TARGETDIR" Name="SourceDir"><Component Id="C" Guid="$guid"><File Id="f" Name="shop.pdb" Source="shop.pdb"/></Component></Directory>
<Feature Id="F" Level="1"><ComponentRef Id="C"/></Feature></Product></Wix>
END
wixl -o shop.msi shop.wxs
msiinfo extract shop.msi a.cab >A.CAB
msibuild shop.msi -q "UPDATE Media SET Cabinet='a.cab'"`

func TestScanReadsCabinetBesideMSI(t *testing.T) {
	for _, tool := range []string{"wixl", "msiinfo", "msibuild"} {
		tooltest.Need(t, tool)
	}
	build := exec.CommandContext(t.Context(), "sh", "-c", buildExternalMSI)
	build.Dir = t.TempDir()
	if err := os.WriteFile(filepath.Join(build.Dir, "shop.pdb"), symfiletest.PDB{Age: 1}.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	dir := extract.NewShipped()
	defer dir.Close()
	files, err := agent.Scan(t.Context(), agent.Config{Paths: []string{filepath.Join(build.Dir, "shop.msi")}}, dir, &events{})
	if err != nil || len(files) != 1 || !strings.HasSuffix(files[0].Path, "/shop.pdb") {
		t.Errorf("Scan = %+v, %v, want the PDB from the cabinet", files, err)
	}
}
