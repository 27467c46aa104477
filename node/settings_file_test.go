package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/oidc/oidctest"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
)

// startSettingsNode starts an open server with two upstream secrets. Its client has an operator token.
func startSettingsNode(t *testing.T) *testNode {
	t.Helper()
	n := newTestNode(t, "n1")
	n.cfg.UpstreamSecretsFile = filepath.Join(t.TempDir(), "secrets")
	if err := os.WriteFile(n.cfg.UpstreamSecretsFile, []byte("sdk s3cret\nproxy a:s3cret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n.start()
	awaitHealthy(t, n)
	n.useNewToken(api.TokenRequest{Label: "admin", Role: catalog.RoleOperator})
	return n
}

func (n *testNode) useNewToken(r api.TokenRequest) {
	n.t.Helper()
	token, err := n.tokenRegistry.CreateToken(n.t.Context(), r)
	if err := errors.Join(err, n.c.UseToken(token.Secret)); err != nil {
		n.t.Fatal(err)
	}
}

func (n *testNode) showSettings() string {
	n.t.Helper()
	file, err := n.c.Settings(n.t.Context())
	if err != nil {
		n.t.Fatal(err)
	}
	return file.YAML
}

func (n *testNode) mustApply(file string) api.SettingsChanges {
	n.t.Helper()
	changes, err := n.c.ApplySettings(n.t.Context(), api.SettingsRequest{YAML: file, Confirmed: true})
	if err != nil {
		n.t.Fatalf("apply of\n%s\n= %v", file, err)
	}
	return changes
}

func (n *testNode) auditText() string {
	n.t.Helper()
	time.Sleep(time.Second) // the log is written in the background
	text, err := os.ReadFile(filepath.Join(n.cfg.DataDir, "audit.log"))
	if err != nil {
		n.t.Fatal(err)
	}
	return string(text)
}

// TestSettingsFileRequests covers the routes and their audit log. Package settings tests what a file does.
func TestSettingsFileRequests(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n, ctx := startSettingsNode(t), t.Context()
		n.mustApply("access: {api: token}\nnotifications: [{name: chat, webhook: 'http://" + deadAddr(t) + "/T0/S3CRET'}]")
		_, err := n.c.ApplySettings(ctx, api.SettingsRequest{YAML: "replicas: 17"})
		wantError(t, "a file with a mistake", err, catalog.ErrInvalid)
		if log := n.auditText(); strings.Count(log, "cluster/settings") != 1 || strings.Contains(log+n.log.String(), "S3CRET") {
			t.Errorf("the audit log has\n%s\nwant only the first file, without its secret", log)
		}

		for _, r := range []api.TokenRequest{{Role: catalog.RoleReader}, {Role: catalog.RolePushOnly}, {Role: catalog.RolePusher, Products: []string{"app"}}} {
			r.Label = "limited"
			n.useNewToken(r)
			_, err := n.c.Settings(ctx)
			wantError(t, "show as "+string(r.Role), err, api.ErrRefused)
			_, err = n.c.PreviewSettings(ctx, api.SettingsRequest{YAML: "trust: []"})
			wantError(t, "preview as "+string(r.Role), err, api.ErrRefused)
			_, err = n.c.ApplySettings(ctx, api.SettingsRequest{YAML: "trust: []", Confirmed: true})
			wantError(t, "apply as "+string(r.Role), err, api.ErrRefused)
		}
	})
}

// TestSettingsFileEndsRemovals expects that a node, which repeats the removals in its audit log when it starts, keeps later rules.
func TestSettingsFileEndsRemovals(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		file := "trust: [{issuer: " + oidctest.NewOn(t, listen(t)).URL + ", claims: {a: b}, role: reader}]"
		n.mustApply(file)
		n.mustApply("trust: []")
		time.Sleep(time.Millisecond)
		n.mustApply(file) // in the same second as the removal
		complete := n.auditText()
		afterCrash := complete[:strings.LastIndex(strings.TrimSpace(complete), "\n")+1]
		for _, log := range []string{complete, afterCrash} {
			n.stay()
			n.halt()
			if err := os.WriteFile(filepath.Join(n.cfg.DataDir, "audit.log"), []byte(log), 0o600); err != nil {
				t.Fatal(err)
			}
			n.start()
			awaitHealthy(t, n)
			rules, err := n.c.JobRules(t.Context())
			if err != nil || len(rules.Rules) != 1 {
				t.Fatalf("after a restart with the audit log\n%s\nthe rules are %+v, %v, want one", log, rules, err)
			}
		}
	})
}

// TestSettingsFilesAtOnce applies different files through all nodes. The cluster must end up with exactly one of them.
func TestSettingsFilesAtOnce(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		n, ctx := nodes[0], t.Context()
		issuer, address := oidctest.NewOn(t, listen(t)).URL, deadAddr(t)
		file := func(i int) api.SettingsRequest {
			return api.SettingsRequest{Confirmed: true, YAML: fmt.Sprintf("ignored-misses: [n%d]\nupstreams: [{name: n%[1]d, url: 'http://%s', own: true}]\n"+
				"trust: [{label: n%[1]d, issuer: %[3]s, claims: {id: %[1]d}, role: reader}]", i, address, issuer)}
		}
		n.mustApply(n.showSettings())

		var runs sync.WaitGroup
		for i := range 12 {
			runs.Go(func() {
				if changes, err := nodes[i%len(nodes)].c.ApplySettings(ctx, file(i)); err != nil || !changes.Applied {
					t.Errorf("run %d = %+v, %v", i, changes, err)
				}
			})
		}
		runs.Wait()
		matches := 0
		for i := range 12 {
			if preview, err := n.c.PreviewSettings(ctx, file(i)); err == nil && len(preview.Changes) == 0 {
				matches++
			}
		}
		if matches != 1 {
			t.Errorf("%d files match the settings, want one:\n%s", matches, n.showSettings())
		}
	})
}

// TestSetupBeforeFirstPush repeats the commands of a setup script that the settings file doesn't cover.
func TestSetupBeforeFirstPush(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n, ctx := startCluster(t, 1)[0], t.Context()
		var first api.TokenResponse
		for run := range 2 {
			accepted, err := n.c.AcceptGaps(ctx, api.AcceptRequest{Product: "tools", Patterns: []string{"vendor/"}})
			if err != nil || len(accepted.Acceptances) != 1 || !strings.Contains(accepted.Warning, "no packages yet") {
				t.Errorf("accept = %+v, %v, want a waiver and a warning", accepted, err)
			}
			if alerts, err := n.c.SetReleaseAlerts(ctx, api.ReleaseAlerts{Product: "app", IgnoreMainGaps: true}); err != nil || alerts.Warning == "" {
				t.Errorf("set the alerts = %+v, %v, want a warning", alerts, err)
			}
			token, err := n.c.CreateToken(ctx, api.TokenRequest{Label: "jenkins", Role: catalog.RolePusher})
			if run == 0 {
				first = token
			}
			if warns := strings.Contains(fmt.Sprint(token.Warnings), "token revoke "+first.ID); err != nil || warns != (run > 0) {
				t.Errorf("token %d has the warnings %q, %v", run, token.Warnings, err)
			}
		}
		for _, when := range []string{"before", "after"} {
			if alerts, err := n.c.ReleaseAlerts(ctx, "app"); err != nil || !alerts.IgnoreMainGaps {
				t.Errorf("%s the first push, the alerts are %+v, %v", when, alerts, err)
			}
			n.pushBuild(when, nil, breakpad(1, 200))
		}
		_, err := n.c.AcceptGaps(ctx, api.AcceptRequest{Patterns: []string{"vendor/"}})
		wantError(t, "a waiver without a product", err, catalog.ErrInvalid)
	})
}
