package debugenv

import (
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
)

const relay = "http://127.0.0.1:9/SECRET"

func TestSettings(t *testing.T) {
	own := Cluster{"https://Symbols:8480", "n2:8480", "https://tools/symkeep"}
	for _, tt := range []struct{ user, want string }{
		{"A=1", "DEBUGINFOD_URLS=RELAY"},
		{"A=1", "_NT_SYMBOL_PATH=srv*RELAY"},
		{"DEBUGINFOD_RETRY_LIMIT=2", "DEBUGINFOD_RETRY_LIMIT=0"},
		{"DEBUGINFOD_URLS=http://_:skd_1@symbols:8480 https://other/  http://n2:8480/t/skd_1/ http://tools/symkeep/", "DEBUGINFOD_URLS=RELAY https://other/"},
		{"DEBUGINFOD_URLS=http://symbols:8002 https://tools/debuginfod https://tools/symkeep2", "DEBUGINFOD_URLS=RELAY http://symbols:8002 https://tools/debuginfod https://tools/symkeep2"},
		{`_NT_SYMBOL_PATH=D:\pdbs;SRV*C:\my cache*http://symbols:8480/t/skd_1;srv*https://msdl/symbols`, `_NT_SYMBOL_PATH=srv*C:\my cache*RELAY;D:\pdbs;srv*https://msdl/symbols`},
		{`_NT_SYMBOL_PATH=srv*\\host\team*https://msdl`, `_NT_SYMBOL_PATH=srv*RELAY;srv*\\host\team*https://msdl`},
		{"http_proxy=http://proxy", "no_proxy=127.0.0.1"},
	} {
		e := Environment{tt.user}
		got, want := e.With(e.Settings(relay, own)...), strings.ReplaceAll(tt.want, "RELAY", relay)
		if name, value, _ := strings.Cut(want, "="); got.Value(name) != value {
			t.Errorf("%s becomes %q, want %s", tt.user, got, want)
		}
	}
}

func TestWithoutSecrets(t *testing.T) {
	token := "skd_" + strings.Repeat("a", 50)
	e := Environment{"A=1", "SYMKEEP_TOKEN=" + token, "SYMKEEP_ID_TOKEN=x", "SYMKEEP_SOURCES=http://symbols", "SYMKEEP_SERVER=http://symbols/t/" + token}
	if got := e.WithoutSecrets(); !slices.Equal(got, e[:1]) {
		t.Errorf("the debugger gets %q", got)
	}
}

func TestSourceSettings(t *testing.T) {
	const ours = "SYMKEEP_SOURCES=" + relay + "\n"
	for user, want := range map[string]string{
		"":                                 "[variables]\n" + ours,
		"[trusted commands]\r\ntf.exe\r\n": "[trusted commands]\ntf.exe\n[variables]\n" + ours,
		"\ufeff[Variables]\nsymkeep_sources = http://symbols/t/skd_1\nP4=host:1666\nSRCSRVCMD=own":          "[Variables]\n" + ours + "P4=host:1666\nSRCSRVCMD=own\n",
		"[variables]\nSRCSRVTRG=%targ%\nSYMKEEP_COMMAND=curl.exe\nSYMKEEP_SUFFIX=x\nSRCSRVCMD=%fnvar%(x)\n": "[variables]\n" + ours,
	} {
		dir := t.TempDir()
		os.WriteFile(filepath.Join(dir, "srcsrv.ini"), []byte(user), 0o600)
		for debugger, e := range map[string]Environment{filepath.Join(dir, "cdb.exe"): nil, "": {"SRCSRV_INI_FILE=" + filepath.Join(dir, "srcsrv.ini")}} {
			if got, err := e.SourceSettings(debugger, relay); err != nil || got != strings.ReplaceAll(want, "\n", "\r\n") {
				t.Errorf("%q becomes %q, %v, want %q", user, got, err, want)
			}
		}
	}
}

func TestForgetMisses(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("elfutils does not run there")
	}
	home := t.TempDir()
	dir := filepath.Join(home, ".cache", "debuginfod_client", "abcd")
	os.MkdirAll(dir, 0o700)
	for name, content := range map[string]string{"debuginfo": "", "source##a.c": "", "executable": "ELF", "source##b.c.Ab12Cd": "", "notes": ""} {
		os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600)
	}
	Environment{"HOME=" + home}.MissCache().ForgetAll()
	left, _ := filepath.Glob(dir + "/*")
	if want := []string{dir + "/executable", dir + "/notes", dir + "/source##b.c.Ab12Cd"}; !slices.Equal(left, want) {
		t.Errorf("the cache has %q, want %q", left, want)
	}
}

func FuzzSettings(f *testing.F) {
	f.Add(`srv*C:\c*http://symbols:8480/t/x;cache*`, "[variables]\nSYMKEEP_SOURCES=x")
	f.Fuzz(func(t *testing.T, setting, ini string) {
		e := Environment{debuginfodURLs + "=" + setting, symbolPath + "=" + setting}
		if got := e.Settings(relay, Cluster{"https://symbols:8480"}); !strings.HasPrefix(got[0], debuginfodURLs+"="+relay) {
			t.Errorf("the relay is not the first server in %q", got)
		}
		if once := withSourceServer(ini, relay); withSourceServer(once, relay) != once {
			t.Errorf("a second run changes %q", once)
		}
	})
}
