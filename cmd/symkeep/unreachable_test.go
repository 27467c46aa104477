package main

import (
	"bytes"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/node/nodetest/clustertest"
	"symkeep/ops"
	"symkeep/raftfsm"
	"symkeep/raftfsm/backup"
)

const connectionAdvice = "check the --server address and make sure that the node is running"

// requiredArguments lists what commands need before they contact a server. DIR is a directory with a symbol file and a stack trace,
// and BACKUP is a backup file.
var requiredArguments = map[string]string{
	"backup repair":           "DIR/store",
	"backup save":             "DIR/backup",
	"backup verify":           "BACKUP",
	"bucket discard":          "backup --yes",
	"bucket set":              "s3://symbols",
	"cluster drain":           "n2",
	"cluster join":            "127.0.0.1:1",
	"cluster key rotate":      "--yes --timeout 1s",
	"cluster layout apply":    "--replicas 2 --yes",
	"cluster layout plan":     "--replicas 2",
	"cluster mail set":        "--to a@example.org",
	"cluster maintenance off": "n2",
	"cluster maintenance on":  "n2",
	"cluster policy set":      "--deny PDB-NOLINES",
	"cluster remove":          "n2",
	"cluster repl set-rate":   "--repair 1MiB",
	"cluster secure":          "--timeout 1s",
	"cluster trust add":       "--issuer https://ci.example.org --audience symkeep --claim repository=app --role push-only",
	"cluster trust remove":    "rule",
	"cluster undrain":         "n2",
	"cluster url set":         "https://symbols.example.org",
	"cluster wait":            "--timeout 1s",
	"debug":                   "DIR/crash.dmp",
	"dsym-for-uuid":           "3249D99D-0C40-4931-8610-F4E4FB0B6936",
	"fetch":                   "app.pdb/3249D99D0C4049318610F4E4FB0B69361/app.pdb -o DIR/out",
	"find":                    "app.pdb/3249D99D0C4049318610F4E4FB0B69361/app.pdb",
	"import":                  "DIR/store",
	"missing ignore":          "a.pdb",
	"notify remove":           "team",
	"notify set":              "team --to a@example.org",
	"package delete":          "01JD3Z8QGQ4T6V2W8XN5RAYE7B",
	"package pin":             "01JD3Z8QGQ4T6V2W8XN5RAYE7B",
	"package purge":           "01JD3Z8QGQ4T6V2W8XN5RAYE7B --yes",
	"package discard":         "01JD3Z8QGQ4T6V2W8XN5RAYE7B",
	"package retry":           "01JD3Z8QGQ4T6V2W8XN5RAYE7B",
	"package show":            "01JD3Z8QGQ4T6V2W8XN5RAYE7B",
	"package undelete":        "01JD3Z8QGQ4T6V2W8XN5RAYE7B",
	"package unpin":           "01JD3Z8QGQ4T6V2W8XN5RAYE7B",
	"push":                    "--product app --version 1 --timeout 1s DIR/store",
	"release accept":          "app vendor.dll",
	"release accepted":        "app",
	"release alerts":          "app",
	"release check":           "app 1",
	"release dependencies":    "app 1",
	"release withdraw":        "app vendor.dll",
	"retention set":           "last=5",
	"settings apply":          "DIR/settings.yaml",
	"symbolicate":             "DIR/stack.txt",
	"symstore":                "del /i 1 /s " + deadServer,
	"token create":            "--role reader ann",
	"token revoke":            "ann",
	"upstream add":            "microsoft",
	"upstream public":         "nvoglv64",
	"upstream remove":         "microsoft",
	"upstream test":           "microsoft",
}

// runWithoutServer runs a command line with an empty configuration, and returns its exit status and both output streams.
func runWithoutServer(t *testing.T, line, server string) (status int, output string) {
	t.Helper()
	dir := t.TempDir()
	for path, content := range map[string]string{
		"store/a.pdb/3249D99D0C4049318610F4E4FB0B69361/a.sym": "MODULE windows x86_64 3249D99D0C4049318610F4E4FB0B69361 a.pdb\nFILE 0 a.c\nFUNC 10 4 0 f\n10 4 1 0\n",
		"crash.dmp":     string(symfiletest.Minidump{Modules: []symfiletest.MinidumpModule{{Name: "a.dll", Code: symid.CodeID{Timestamp: 1, ImageSize: 0x3000}}}}.Bytes()),
		"stack.txt":     "a.dll+0x10\n",
		"settings.yaml": "replicas: 2\n",
	} {
		path = filepath.Join(dir, path)
		os.MkdirAll(filepath.Dir(path), 0o700)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	args := strings.Fields(line)
	for i := range args {
		if args[i] == "BACKUP" {
			args[i] = writeBackup(t)
		} else {
			args[i] = strings.Replace(args[i], "DIR", dir, 1)
		}
	}
	env := []string{"SYMKEEP_SERVER=" + server, "SYMKEEP_CONFIG_DIR=" + dir, "HOME=" + dir, "LocalAppData=" + dir}
	lookup := func(name string) (string, bool) {
		for _, variable := range env {
			if value, found := strings.CutPrefix(variable, name+"="); found {
				return value, true
			}
		}
		return "", false
	}
	var stdout, stderr bytes.Buffer
	status = run(t.Context(), args, &stdout, &stderr, lookup)
	return status, stdout.String() + stderr.String()
}

func writeBackup(t *testing.T) (path string) {
	t.Helper()
	b, err := backup.New(clustertest.NewAt(t, raftfsm.MaxFeature).FSM, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	var content bytes.Buffer
	if _, err := b.WriteTo(&content); err != nil {
		t.Fatal(err)
	}
	path = filepath.Join(t.TempDir(), "catalog.bak")
	if err := os.WriteFile(path, content.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestEveryCommandExplainsClosedPort(t *testing.T) {
	t.Parallel()
	leaves(newTree(), func(c *cobra.Command) {
		if c.Flags().Lookup("server") == nil {
			return
		}
		name := strings.TrimPrefix(c.CommandPath(), "symkeep ")
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			status, output := runWithoutServer(t, name+" "+requiredArguments[name], deadServer)
			if !strings.Contains(output, connectionAdvice) {
				t.Errorf("output = %q, want advice", output)
			}
			if status != ops.ExitUnavailable && name != "dsym-for-uuid" { // that reports its errors in a property list
				t.Errorf("exit status = %d, want %d", status, ops.ExitUnavailable)
			}
		})
	})
}

func TestAdviceForSeveralServersIsGivenOnce(t *testing.T) {
	t.Parallel()
	_, output := runWithoutServer(t, "status", deadServer+"/a,"+deadServer+"/b")
	if !strings.Contains(output, "/a: ") || !strings.Contains(output, "/b: ") || strings.Count(output, connectionAdvice) != 1 {
		t.Errorf("output = %q, want both servers and the advice once", output)
	}
}

func TestSilentServerGetsAdvice(t *testing.T) {
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	status, output := runWithoutServer(t, "cluster wait --timeout 100ms", silent.Addr().String())
	if status != ops.ExitUnavailable || !strings.Contains(output, connectionAdvice) {
		t.Errorf("exit status %d, %q, want %d and advice", status, output, ops.ExitUnavailable)
	}
}
