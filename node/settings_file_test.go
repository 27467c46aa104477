package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/oidc/oidctest"
	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/testenv/memnet"
	"symkeep/raftfsm"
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

// refuses expects that a confirmed file changes nothing, and that its error contains all the texts.
func (n *testNode) refuses(file string, texts ...string) {
	n.t.Helper()
	before := n.settingsRevision()
	_, err := n.c.ApplySettings(n.t.Context(), api.SettingsRequest{YAML: file, Confirmed: true})
	lacksText := err == nil || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(err.Error(), text) })
	if lacksText || n.settingsRevision() != before {
		n.t.Errorf("apply of\n%s\n= %v, want no change and an error with %q", file, err, texts)
	}
}

func (n *testNode) settingsRevision() catalog.Revision {
	n.t.Helper()
	revision, err := n.fsm.Revision(catalog.SectionAll)
	if err != nil {
		n.t.Fatal(err)
	}
	return revision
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

func TestSettingsFileErrors(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startSettingsNode(t)
		n.mustApply("mail: {from: a@example.org}\nnotifications: [{name: a, to: author}]")
		trust := func(entries ...string) string {
			return "trust:\n- {issuer: 'http://" + deadAddr(t) + "', " + strings.Join(entries, "}\n- {issuer: 'http://"+deadAddr(t)+"', ") + "}"
		}
		for file, want := range map[string]string{
			"replica: 2":                                    `line 2: unknown key "replica"`,
			"replicas: 17":                                  "line 2: replicas 17",
			"access: {debuggers: token}":                    "line 2: access: the key api is missing",
			"access: {api: closed}":                         `line 2: access: api is "closed"`,
			"policy:\n  deny:\n  - SYM-NAME\n  - X":         `line 5: policy: unknown finding code "X"`,
			"repair:\n  rate: fast":                         "line 3: invalid size",
			"repair:\n  delay: 999h":                        "line 3: repair delay",
			"mail: {}":                                      "line 2: notification rule \"a\": sending email requires a sender",
			"mail:\n  from: nobody":                         `line 3: "nobody" is not an email address`,
			"retention:\n- days=3\n- product=a":             "line 4: retention rule \"product=a\" keeps nothing",
			"pin-tags: ['[0-9]*']":                          "line 2: tag pattern",
			"ignored-misses: ['*']":                         "line 2: pattern",
			"bucket: {keep-local: all}":                     "line 2: bucket: the key url is missing",
			"bucket: {url: '', keep-local: 30d}":            "line 2: keep-local needs a bucket",
			"upstreams:\n- name: microsoft":                 "line 3: upstream microsoft would receive the names",
			"upstreams:\n- {name: debian, url: ''}":         "line 3: url: the value is empty",
			"upstreams:\n- {name: debian, secret: unknown}": "line 3: upstream debian: node n1 cannot read a secret",
			"upstreams:\n- name: debian\n- name: Debian":    "line 4: an earlier upstream",
			"notifications:\n- {name: a, to: author}\n- {name: a, to: pusher}": "line 4: notification rule \"a\": each rule needs a unique name",
			"notifications:\n- {name: a, to: author, github: x}":               "line 3: notification rule \"a\": specify exactly one",
			trust("role: reader"):                               "line 3: issuer",
			trust("role: reader, claims: {a: '*'}"):             "line 3: the rule would accept every identity",
			trust("role: reader, claims: {a: b}, products: []"): "line 3: products: the value is empty",
			trust("role: reader, claims: {a: b}, label: x", "role: reader, claims: {a: c}, label: x"): "line 4: an earlier trust rule already has the label",
		} {
			n.refuses("url: https://symbols.example.org\n"+file, want)
		}
		n.refuses("# nothing", "contains no settings")
		n.refuses("replicas: 0\nurl: x", "line 1: replicas", "line 2: cluster URL", "2 problems")
		if got := strings.Count(n.auditText(), "cluster/settings"); got != 1 {
			t.Errorf("the audit log has %d entries about settings files, want only that of the first", got)
		}
	})
}

func TestSettingsFileEffects(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n, ctx := startSettingsNode(t), t.Context()
		for i := range 3 {
			n.pushBuild(fmt.Sprint(i), nil, breakpad(uint64(i+1), 200))
		}
		tagged := n.pushBuild("tagged", map[string]string{catalog.LabelTag: "shipped"}, breakpad(9, 200))
		n.pushBuild("newest", nil, breakpad(10, 200))
		trust := "trust: [{label: ci, issuer: " + oidctest.NewOn(t, listen(t)).URL + ", claims: {a: b}, role: reader"
		upstream := "upstreams: [{name: sdk, url: 'http://" + deadAddr(t) + "', "
		for _, tt := range []struct{ file, effect string }{
			{"access: {api: token, debuggers: token}", ""},
			{"access: {api: token}", "can download its symbols"},
			{"access: {api: token, sources: open}", "read source files"},
			{"access: {api: open}", "commands will need no token"},
			{"replicas: 5\npolicy: {deny: [SYM-NAME]}\nignored-misses: [a.pdb]", ""},
			{"replicas: 4", "at most 4 replicas instead of 5"},
			{"retention: [last=1]", "3 of 5 good packages will be deleted"},
			{"pin-tags: [v*]", "--unpin-other-tags"},
			{"pin-tags: [v*, '!*nightly*']", "--unpin-other-tags"},
			{"pin-tags: ['!*nightly*']", ""},
			{"pin-tags: ['*']", ""},
			{"pin-tags: [v*]", "--unpin-other-tags"},
			{"retention: [last=2]", ""},
			{trust + "}]", "admits logins"},
			{trust + ", personal-tokens: 9d}]", "personal tokens that last 9d"},
			{trust + ", personal-tokens: 8d}]", ""},
			{"trust: []", "ci admits no more logins"},
			{upstream + "never: [a*]}]", ""},
			{upstream + "never: [b*]}]", "may receive file names"},
			{upstream + "never: [b*], secret: sdk, allow-anonymous: true}]", "need no token"},
			{"public-names: [vendor.dll]", "may receive requests for vendor"},
			{"public-names: []", ""},
			{"upstreams: []", "no more files from sdk"},
			{upstream + "only: ['*']}]", "including private ones"},
		} {
			before, r := n.settingsRevision(), api.SettingsRequest{YAML: tt.file}
			preview, err := n.c.PreviewSettings(ctx, r)
			if err != nil || len(preview.Changes) == 0 || preview.Applied || n.settingsRevision() != before {
				t.Fatalf("preview of %s = %+v, %v, want only the differences", tt.file, preview, err)
			}
			if preview.NeedConfirmation() != (tt.effect != "") || !strings.Contains(fmt.Sprint(preview.Changes), tt.effect) {
				t.Errorf("preview of %s = %+v, want the effect %q", tt.file, preview.Changes, tt.effect)
			}
			_, err = n.c.ApplySettings(ctx, r)
			if isChanged := n.settingsRevision() != before; isChanged != (tt.effect == "") || isChanged != (err == nil) {
				t.Errorf("%s without confirmation: changed = %t, %v", tt.file, isChanged, err)
			}
			n.mustApply(tt.file)
		}
		if s := n.fsm.Settings(); s.Replicas != 4 || !slices.Equal(s.IgnoredModules, []string{"a.pdb"}) {
			t.Errorf("absent sections have changed: %+v", s)
		}
		if p, err := n.fsm.Package(tagged); err != nil || n.fsm.Settings().PinOf(p) == "" {
			t.Errorf("the tagged package lost its pin with the pattern: %v", err)
		}

		rounds := n.fsm.RetentionRounds()
		rounds.Pause()
		n.commitAll(raftfsm.PutRounds{Rounds: rounds})
		changes := n.mustApply("retention: [last=3]")
		if !n.fsm.RetentionRounds().IsPaused() || !strings.Contains(fmt.Sprint(changes.Warnings), "symkeep retention set") {
			t.Errorf("paused = %t, warnings = %q, want the pause to last", n.fsm.RetentionRounds().IsPaused(), changes.Warnings)
		}
	})
}

func TestSettingsFileSecrets(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startSettingsNode(t)
		here, there := "http://"+deadAddr(t), "http://"+deadAddr(t)
		hook := here + "/services/T0/S3CRET"
		if _, err := n.c.SetNotifyRule(t.Context(), catalog.NotifyRule{Name: "chat", To: []string{catalog.TargetWebhook + hook}}); err != nil {
			t.Fatal(err)
		}
		shown := n.showSettings()
		changes := n.mustApply(strings.Replace(shown, "    webhook:", "    format: text\n    webhook:", 1))
		if rule := n.fsm.Settings().NotifyRules[0]; rule.Webhook() != hook || rule.Format != catalog.FormatText {
			t.Errorf("after an edit, the rule is %+v, want it to keep its URL", rule)
		}
		n.refuses(strings.Replace(shown, here, there, 1), "{hidden} stands for a stored URL")
		n.refuses(strings.Replace(shown, "name: chat", "name: other", 1), "{hidden} stands for a stored URL")
		rotated := n.mustApply(strings.Replace(n.showSettings(), "/{hidden}", "/services/T0/S3CRET2", 1))
		if all := fmt.Sprint(shown, changes, rotated, n.auditText(), n.log.String()); !rotated.Applied || strings.Contains(all, "S3CRET") {
			t.Errorf("the URL was not replaced, or its secret was revealed:\n%s", all)
		}

		for format, command := range map[string]string{
			"notifications: [{name: a, webhook: '%s/{secret}', secret: chat}]":                         "symkeep notify set",
			"notifications: [{name: a, github: '*', api: '%s', secret: status}]":                       "symkeep notify set",
			"upstreams: [{name: a, url: '%s', own: true, secret: sdk}]":                                "symkeep upstream add",
			"upstreams: [{name: a, url: '" + here + "', own: true, proxy: '%s', proxy-secret: proxy}]": "symkeep upstream add",
		} {
			n.mustApply(fmt.Sprintf(format, here))
			n.mustApply(strings.Replace(fmt.Sprintf(format, here), "name: a", "name: b", 1))
			n.refuses(fmt.Sprintf(format, there), "never sends it to a new one", command)
		}
	})
}

func TestUpstreamWithTokenInURL(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startSettingsNode(t)
		url := "http://" + deadAddr(t) + "/t/skd_S3CRET"
		n.refuses("upstreams: [{name: main, own: true, url: '"+url+"'}]", "the URL contains a token")

		stored, err := catalog.Upstream{Name: "main", Own: true, URL: url}.Complete()
		if err != nil {
			t.Fatal(err)
		}
		n.commitAll(raftfsm.AddUpstream{Upstream: stored}) // as an older version did
		if shown := n.showSettings(); strings.Contains(shown, "S3CRET") || !n.fsm.Upstreams()[0].NeedsToken() {
			t.Errorf("the files need no token, or the settings show it:\n%s", shown)
		}
	})
}

func TestSettingsFileCallers(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n, ctx := startCluster(t, 1)[0], t.Context()
		issuer := oidctest.NewOn(t, listen(t))
		if _, err := n.c.CreateToken(ctx, api.TokenRequest{Label: "admin", Role: catalog.RoleOperator}); err != nil {
			t.Fatal(err)
		}
		n.refuses("access: {api: token}", "your own access", "symkeep cluster access")
		rule := func(label, claims string) string {
			return fmt.Sprintf("\n- {label: %s, issuer: %s, role: operator, claims: {%s}}", label, issuer.URL, claims)
		}
		own, narrower, other := rule("own", "repository_id: 42"), rule("narrower", "repository_id: 42, run_id: 4711"), rule("other", "repository_id: 7")
		owner := access.WithCaller(ctx, access.Caller{OwnsDataDir: true})
		if _, err := n.settingsFiles().ApplySettings(owner, api.SettingsRequest{YAML: "access: {api: token}\ntrust:" + own + other, Confirmed: true}); err != nil {
			t.Fatal(err)
		}
		logIn := func() {
			job, err := n.tokenRegistry.ExchangeToken(ctx, api.ExchangeRequest{IDToken: issuer.Token(nil)})
			if err := errors.Join(err, n.c.UseToken(job.Secret)); err != nil {
				t.Fatal(err)
			}
		}
		logIn()
		n.refuses("trust:"+other, "line 1", "the trust rule that you logged in with")
		n.refuses("trust:"+narrower+other, "the trust rule that you logged in with")
		n.mustApply("trust:" + own + narrower)
		logIn()
		n.mustApply("trust:" + narrower)

		for _, r := range []api.TokenRequest{{Role: catalog.RoleReader}, {Role: catalog.RolePushOnly}, {Role: catalog.RolePusher, Products: []string{"app"}}} {
			r.Label = "limited"
			n.useNewToken(r)
			_, err := n.c.Settings(ctx)
			wantError(t, "show as "+string(r.Role), err, api.ErrRefused)
			_, err = n.c.PreviewSettings(ctx, api.SettingsRequest{YAML: "trust: []"})
			wantError(t, "preview as "+string(r.Role), err, api.ErrRefused)
			n.refuses("trust: []", "operator")
		}
	})
}

// TestSettingsFileTrustRules covers rules from older versions, personal tokens, and the removals that a node repeats when it starts.
func TestSettingsFileTrustRules(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		old := catalog.JobRule{
			Issuer: oidctest.NewOn(t, listen(t)).URL, Audience: "a", Claims: map[string]string{"ref": "v*"}, Grant: catalog.Grant{Role: catalog.RoleReader},
			Label: "twice", PersonalTokenMillis: time.Hour.Milliseconds(),
		}
		namesake := old
		namesake.Audience = "b"
		session := catalog.Token{Hash: catalog.Digest{1}, Grant: old.Grant, Label: "a", Created: time.Now(), Expires: time.Now().Add(time.Hour)}
		personal := session
		personal.Hash, personal.Personal, personal.Owner = catalog.Digest{2}, true, &catalog.TokenOwner{ID: "1", Name: "ann", Rules: []string{"a"}}
		n.commitAll(raftfsm.PutJobRule{ID: "a", Rule: old}, raftfsm.PutJobRule{ID: "b", Rule: namesake},
			raftfsm.PutToken{Token: session}, raftfsm.PutToken{Token: personal, Session: session.Hash})
		shown := n.showSettings()
		if changes := n.mustApply(shown); changes.Applied {
			t.Errorf("the cluster's own file changes it: %+v", changes)
		}
		changes := n.mustApply("trust: []")
		if _, err := n.fsm.Token(personal.Hash); err == nil || !strings.Contains(fmt.Sprint(changes), "1 personal token of ann") {
			t.Errorf("after %+v, the personal token is valid or unmentioned", changes)
		}

		file := strings.Replace(shown, "label: twice", "label: first", 1)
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
			if err != nil || len(rules.Rules) != 2 || rules.Rules[0].Wildcards || rules.Rules[1].Wildcards {
				t.Fatalf("after a restart with the audit log\n%s\nthe rules are %+v, %v, want both, without wildcards", log, rules, err)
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

func TestSettingsFileBucket(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c := startBucketCluster(t, 1)
		url := c.fsm.Bucket().URL
		file := func(url, more string) string { return fmt.Sprintf("replicas: 2\nbucket: {url: '%s', %s}", url, more) }
		c.refuses(file(buckettest.S3URL("http://127.0.0.1:2"), ""), "line 2", "credentials", "symkeep bucket set")
		c.server.Versioning.Store(false)
		c.refuses(file(url, "keep-local: 1h"), "line 2", "versioning")
		c.mustApply(file(url, "keep-local: 1h, allow-unversioned: true"))
		c.refuses(file(url, "keep-local: 1h"), "versioning")

		f := breakpad(1, 200)
		c.push("a", f)
		c.backUp()
		c.pass(2 * time.Hour)
		c.awaitCopies(f, 0)
		c.refuses(file("", ""), "symkeep bucket remove")

		other := newTestNode(t, "other")
		other.cfg.BucketCredentialsFile, other.cfg.bucketTransport = buckettest.Credentials(t), c.server
		other.start()
		awaitHealthy(t, other)
		other.refuses(c.showSettings(), "belongs to cluster", "symkeep bucket take-over")

		c.mustApply(file(url, ""))
		c.awaitCopies(f, 1)
		c.refuses(file("", ""), "line 2", "would stop the backups", "symkeep bucket remove")
		c.must(c.c.RemoveBucket(t.Context(), api.RemoveBucketRequest{}))
		c.mustApply(file("", ""))
		if c.mustApply(file(url, "")); !c.fsm.Bucket().Writable() {
			t.Errorf("the bucket is %+v, want backups to continue", c.fsm.Bucket())
		}
	})
}

func TestSettingsFileKeepsAlarmReceiver(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startSettingsNode(t)
		const mail, noMail = "mail: {from: a@example.org, to: ops@example.org}\n", "mail: {from: a@example.org}\n"
		rule := func(name, events string) string {
			return fmt.Sprintf("notifications: [{name: %s, events: %s, to: ops@example.org}]\n", name, events)
		}
		n.mustApply(mail)
		n.refuses(noMail, "line 1", "symkeep cluster mail set --to ''")
		n.mustApply(noMail + rule("ops", "alarm")) // another receiver takes over
		n.refuses("notifications: []", "symkeep notify remove ops")
		n.refuses(rule("ops", "failed"), "symkeep notify remove ops")
		n.mustApply(rule("renamed", "alarm"))
		n.mustApply(mail + "notifications: []")
	})
}

func TestSettingsFileBackupDir(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := foundWithDirectory(t)
		dir := m.cfg.BackupDir
		if shown := m.showSettings(); !strings.Contains(shown, "--backup-dir, "+dir) || m.mustApply(shown).Applied {
			t.Errorf("the file doesn't name the directory, or changes the cluster:\n%s", shown)
		}
		if m.mustApply(`bucket: {url: ""}`).Applied {
			t.Error("a file without a bucket has changed the backup directory")
		}
		m.refuses(fmt.Sprintf("bucket: {url: %q}", t.TempDir()), "--backup-dir")
		m.mustApply(`bucket: {url: "", keep-local: 30d, allow-unversioned: true}`)
		if b := m.fsm.Bucket(); b.URL != dir || !b.Evicts() {
			t.Errorf("the bucket is %+v, want cold files in %s", b.BucketSettings, dir)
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
