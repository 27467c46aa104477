package settings

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/oidc/oidctest"
	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/internal/notifications"
	"symkeep/node/nodetest/machinetest"
	"symkeep/raftfsm"
)

func TestFileErrors(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startAsOperator(t)
		n.mustApply("mail: {from: a@example.org}\nnotifications: [{name: a, to: author}]")
		trust := func(entries ...string) string {
			return "trust:\n- {issuer: 'http://127.0.0.1:1', " + strings.Join(entries, "}\n- {issuer: 'http://127.0.0.1:1', ") + "}"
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
			"bucket: {url: '', keep-local: 30d}":            "line 2: keep-local needs a backup location",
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
		n.refuses(trust("role: reader, claims: {a: b}", "role: reader, claims: {a: b}"), "line 3: an earlier trust rule has the same")
		n.refuses(trust("role: reader, claims: {a: b}, personal-tokens: never"), "line 2: personal-tokens")
		n.refuses("trust: [{role: reader, claims: {a: b}}]", "line 1: the trust rule needs")
		n.refuses("public-names: ['*']", "line 1")
		for section, limit := range map[string]int{"retention": catalog.MaxRetentionRules, "ignored-misses": catalog.MaxIgnoredModules} {
			n.refuses(section+": ["+strings.Repeat("a,", limit+1)+"]", "the limit is", "1 problem")
		}
		for section, limit := range map[string]int{"notifications": catalog.MaxNotifyRules, "trust": catalog.MaxJobRules, "upstreams": catalog.MaxUpstreams} {
			n.refuses(section+": ["+strings.Repeat("{},", limit+1)+"]", "the limit is", "1 problem")
		}
		n.refuses("# nothing", "contains no settings")
		n.refuses("replicas: 0\nurl: x", "line 1: replicas", "line 2: cluster URL", "2 problems")
	})
}

func TestFileEffects(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startAsOperator(t)
		for i := range 3 {
			n.Push(fmt.Sprint(i), machinetest.NewFile(uint64(i+1), 200))
		}
		shipped := machinetest.NewFile(9, 200)
		tagged := n.Finish(n.Open("tagged", map[string]string{catalog.LabelTag: "shipped"}, shipped), shipped)
		n.Push("newest", machinetest.NewFile(10, 200))
		trust := "trust: [{label: ci, issuer: " + oidctest.NewOn(t, listen(t)).URL + ", claims: {a: b}, role: reader"
		upstream := "upstreams: [{name: sdk, url: 'http://127.0.0.1:1', "
		for _, tt := range []struct{ file, effect string }{
			{"access: {api: token, debuggers: token}", ""},
			{"access: {api: token}", "can download its symbols"},
			{"access: {api: token, sources: open}", "read source files"},
			{"access: {api: token, debuggers: token, sources: token}", ""},
			{"access: {api: token, sources: token}", "can download its symbols"},
			{"access: {api: open}", "read source files"},
			{"access: {api: token, debuggers: token}", ""},
			{"access: {api: token, debuggers: token, sources: token}", ""},
			{"access: {api: token, debuggers: token, sources: open}", ""},
			{"access: {api: token}", "can download its symbols"},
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
			{strings.Replace(trust, "label: ci", "label: old", 1) + ", personal-tokens: 8d}]", ""},
			{trust + ", personal-tokens: 8d}]", ""},
			{"trust: []", "ci admits no more logins"},
			{upstream + "never: [a*]}]", ""},
			{upstream + "never: [b*]}]", "may receive file names"},
			{upstream + "never: [b*], secret: sdk, allow-anonymous: true}]", "need no token"},
			{upstream + "never: [b*, c*], secret: sdk, allow-anonymous: true}]", ""},
			{"public-names: [vendor.dll]", "may receive requests for vendor"},
			{"public-names: []", ""},
			{"upstreams: []", "no more files from sdk"},
			{upstream + "only: ['*']}]", "including private ones"},
			{upstream + "only: [a*, b*], never: [c*]}]", "may receive file names"},
			{upstream + "only: [a*], never: [c*]}]", ""},
			{upstream + "never: [c*]}]", "may receive file names"},
			{upstream + "never: [c*], own: true}]", "may receive file names"},
			{upstream + "never: [c*, d*], own: true}]", ""},
			{upstream + "never: [c*, d*]}]", "limited to some products"},
			{upstream + "never: [c*, d*], offers: [a*]}]", "may receive file names"},
			{upstream + "never: [c*, d*], offers: [a*, b*]}]", "may receive file names"},
			{"upstreams: [{name: sdk, url: 'http://127.0.0.1:2', never: [c*]}]", "no more files from sdk"},
			{"upstreams: [{name: sdk, url: 'http://127.0.0.1:2', never: [c*]}, {name: mine, url: 'http://127.0.0.1:3', own: true}]", "mine may receive"},
			{"upstreams: [{name: mine, url: 'http://127.0.0.1:4', own: true}]", "mine may receive"},
			{"trust: [{issuer: 'http://127.0.0.1:1', claims: {a: b, ref: v*}, role: reader}]", "admits logins"},
		} {
			n.wantEffect(tt.file, tt.effect)
		}
		if shown := n.show(); strings.Contains(shown, "literal-claims") {
			t.Errorf("the * in a new trust rule is no wildcard:\n%s", shown)
		}
		if s := n.FSM.Settings(); s.Replicas != 4 || !slices.Equal(s.IgnoredModules, []string{"a.pdb"}) {
			t.Errorf("absent sections have changed: %+v", s)
		}
		if p, err := n.FSM.Package(tagged); err != nil || n.FSM.Settings().PinOf(p) == "" {
			t.Errorf("the tagged package lost its pin with the pattern: %v", err)
		}

		rounds := n.FSM.RetentionRounds()
		rounds.Pause()
		n.Commit(raftfsm.PutRounds{Rounds: rounds})
		changes := n.mustApply("retention: [last=3]")
		if !n.FSM.RetentionRounds().IsPaused() || !strings.Contains(fmt.Sprint(changes.Warnings), "symkeep retention set") {
			t.Errorf("paused = %t, warnings = %q, want the pause to last", n.FSM.RetentionRounds().IsPaused(), changes.Warnings)
		}
	})
}

func TestFileSecrets(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startAsOperator(t)
		here, there := "http://127.0.0.1:1", "http://127.0.0.1:2"
		hook := here + "/services/T0/S3CRET"
		chat := catalog.NotifyRule{Name: "chat", To: []string{catalog.TargetWebhook + hook}}
		n.Check(notifications.CompleteRule(&chat))
		n.Commit(raftfsm.ChangeSettings{NotifyRules: &[]catalog.NotifyRule{chat}})
		shown := n.show()
		changes := n.mustApply(strings.Replace(shown, "    webhook:", "    format: text\n    webhook:", 1))
		if rule := n.FSM.Settings().NotifyRules[0]; rule.Webhook() != hook || rule.Format != catalog.FormatText {
			t.Errorf("after an edit, the rule is %+v, want it to keep its URL", rule)
		}
		n.refuses(strings.Replace(shown, here, there, 1), "{hidden} stands for a stored URL")
		n.refuses(strings.Replace(shown, "name: chat", "name: other", 1), "{hidden} stands for a stored URL")
		rotated := n.mustApply(strings.Replace(n.show(), "/{hidden}", "/services/T0/S3CRET2", 1))
		if all := fmt.Sprint(shown, changes, rotated, n.audited, n.log.String()); !rotated.Applied || strings.Contains(all, "S3CRET") {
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
		direct := "upstreams: [{name: a, url: '" + here + "', own: true, secret: sdk"
		n.mustApply(direct + "}]")
		n.refuses(direct+", proxy: '"+there+"'}]", "never sends it to a new one")
	})
}

func TestUpstreamWithTokenInURL(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startAsOperator(t)
		url := "http://127.0.0.1:1/t/skd_S3CRET"
		n.refuses("upstreams: [{name: main, own: true, url: '"+url+"'}]", "the URL contains a token")

		stored, err := catalog.Upstream{Name: "main", Own: true, URL: url}.Complete()
		if err != nil {
			t.Fatal(err)
		}
		n.Commit(raftfsm.AddUpstream{Upstream: stored}) // as an older version did
		if shown := n.show(); strings.Contains(shown, "S3CRET") || !n.FSM.Upstreams()[0].NeedsToken() {
			t.Errorf("the files need no token, or the settings show it:\n%s", shown)
		}
	})
}

func TestFileCallers(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n, ctx := newFixture(machinetest.Start(t)), t.Context()
		issuer := oidctest.NewOn(t, listen(t))
		if _, err := n.Tokens.CreateToken(ctx, api.TokenRequest{Label: "admin", Role: catalog.RoleOperator}); err != nil {
			t.Fatal(err)
		}
		n.mustApply("access: {api: open, sources: token}") // the caller keeps its access
		n.refuses("access: {api: token}", "your own access", "symkeep cluster access")
		rule := func(label, claims string) string {
			return fmt.Sprintf("\n- {label: %s, issuer: %s, role: operator, claims: {%s}}", label, issuer.URL, claims)
		}
		own, narrower, other := rule("own", "repository_id: 42"), rule("narrower", "repository_id: 42, run_id: 4711"), rule("other", "repository_id: 7")
		owner := access.WithCaller(ctx, access.Caller{OwnsDataDir: true})
		if _, err := n.files.ApplySettings(owner, api.SettingsRequest{YAML: "access: {api: token}\ntrust:" + own + other, Confirmed: true}); err != nil {
			t.Fatal(err)
		}
		logIn := func() {
			job, err := n.Tokens.ExchangeToken(ctx, api.ExchangeRequest{IDToken: issuer.Token(nil)})
			n.Check(err)
			n.useToken(job.Secret)
		}
		logIn()
		n.refuses("trust:"+other, "line 1", "the trust rule that you logged in with")
		n.refuses("trust:"+narrower+other, "the trust rule that you logged in with")
		n.mustApply("trust:" + own + narrower)
		logIn()
		n.mustApply("trust:" + narrower)
	})
}

// TestFileTrustRules covers rules from older versions, personal tokens, and the removals that the audit log needs.
func TestFileTrustRules(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := newFixture(machinetest.Start(t))
		old := catalog.JobRule{
			Issuer: oidctest.NewOn(t, listen(t)).URL, Audience: "a", Claims: map[string]string{"ref": "v*"}, Grant: catalog.Grant{Role: catalog.RoleReader},
			Label: "twice", PersonalTokenMillis: time.Hour.Milliseconds(),
		}
		namesake := old
		namesake.Audience = "b"
		session := catalog.Token{Hash: catalog.Digest{1}, Grant: old.Grant, Label: "a", Created: time.Now(), Expires: time.Now().Add(time.Hour)}
		personal := session
		personal.Hash, personal.Personal, personal.Owner = catalog.Digest{2}, true, &catalog.TokenOwner{ID: "1", Name: "ann", Rules: []string{"a"}}
		n.Commit(raftfsm.PutJobRule{ID: "a", Rule: old}, raftfsm.PutJobRule{ID: "b", Rule: namesake},
			raftfsm.PutToken{Token: session}, raftfsm.PutToken{Token: personal, Session: session.Hash})
		shown := n.show()
		if changes := n.mustApply(shown); changes.Applied {
			t.Errorf("the cluster's own file changes it: %+v", changes)
		}
		changes := n.mustApply("trust: []")
		if _, err := n.FSM.Token(personal.Hash); err == nil || !strings.Contains(fmt.Sprint(changes), "1 personal token of ann") {
			t.Errorf("after %+v, the personal token is valid or unmentioned", changes)
		}
		if !slices.Contains(n.revocations.RevokedTokens, personal.ID()) || !slices.Equal(n.revocations.RemovedRules, []string{"a", "b"}) {
			t.Errorf("the audit log gets %+v, want the token and both rules", n.revocations)
		}

		n.mustApply(strings.Replace(shown, "label: twice", "label: first", 1))
		rules, err := n.FSM.JobRules()
		if err != nil || len(rules) != 2 || len(n.revocations.AddedRules) != 2 {
			t.Errorf("the rules are %+v, %v, and the audit log gets %+v, want both again", rules, err, n.revocations)
		}
		for _, rule := range rules {
			if rule.Wildcards {
				t.Errorf("the * in %+v has become a wildcard", rule)
			}
		}
	})
}

func TestFileBucket(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c := newFixture(machinetest.WithBucket(t))
		url := c.FSM.Bucket().URL
		file := func(url, more string) string { return fmt.Sprintf("replicas: 2\nbucket: {url: '%s', %s}", url, more) }
		c.refuses(file(buckettest.S3URL("http://127.0.0.1:2"), ""), "line 2", "credentials", "symkeep bucket set")
		c.Server.Versioning.Store(false)
		c.refuses(file(url, "keep-local: 1h"), "line 2", "versioning")
		c.mustApply(file(url, "keep-local: 1h, allow-unversioned: true"))
		c.refuses(file(url, "keep-local: 1h"), "versioning")

		f := machinetest.NewFile(1, 200)
		c.Push("a", f)
		c.BackUp()
		c.Pass(2 * time.Hour)
		c.AwaitCopies(f, 0)
		c.refuses(file("", ""), "symkeep bucket remove")

		other := newFixture(machinetest.New(t, c.Server).Boot())
		other.refuses(c.show(), "belongs to cluster", "symkeep bucket take-over")

		c.mustApply(file(url, ""))
		c.AwaitCopies(f, 1)
		c.refuses(file("", ""), "line 2", "would stop the backups", "symkeep bucket remove")
		c.Must(c.Backups.RemoveBucket(t.Context(), api.RemoveBucketRequest{}))
		c.mustApply(file("", ""))
		if c.mustApply(file(url, "")); !c.FSM.Bucket().Writable() {
			t.Errorf("the bucket is %+v, want backups to continue", c.FSM.Bucket())
		}
	})
}

func TestFileKeepsAlarmReceiver(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startAsOperator(t)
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

func TestFileBackupDir(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := newFixture(machinetest.WithDirectory(t))
		dir := m.BackupDir
		if shown := m.show(); !strings.Contains(shown, "--backup-dir, "+dir) || m.mustApply(shown).Applied {
			t.Errorf("the file doesn't name the directory, or changes the cluster:\n%s", shown)
		}
		if m.mustApply(`bucket: {url: ""}`).Applied {
			t.Error("a file without a bucket has changed the backup directory")
		}
		m.refuses(fmt.Sprintf("bucket: {url: %q}", t.TempDir()), "--backup-dir")
		m.mustApply(`bucket: {url: "", keep-local: 30d, allow-unversioned: true}`)
		if b := m.FSM.Bucket(); b.URL != dir || !b.Evicts() {
			t.Errorf("the bucket is %+v, want cold files in %s", b.BucketSettings, dir)
		}
	})
}

func TestFileBucketEffects(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		f := newFixture(machinetest.Start(t))
		f.Server.Versioning.Store(true)
		file := func(url, more string) string { return fmt.Sprintf("bucket: {url: '%s', %s}", url, more) }
		const other = "s3://other/backup?endpoint=http://127.0.0.1:1"
		f.wantEffect(file(machinetest.BucketURL, ""), "")
		f.wantEffect(file(machinetest.BucketURL, "keep-local: 30d"), "the backup location has its only copy")
		f.wantEffect(file(machinetest.BucketURL, "keep-local: 40d"), "")
		f.wantEffect(file(machinetest.BucketURL, "keep-local: 20d"), "the backup location has its only copy")
		f.wantEffect(file(machinetest.BucketURL, "keep-local: 20d, allow-unversioned: true"), "needs no versioning")
		f.wantEffect(file(machinetest.BucketURL, "keep-local: 21d, allow-unversioned: true"), "")
		f.wantEffect(file(other, "keep-local: 21d"), "the backup location has its only copy")
		f.wantEffect(file(other, ""), "")
		f.wantEffect(file(machinetest.BucketURL, ""), "stop, and continue in")
	})
}

// An outdated file would undo changes when it is applied, and an outdated preview would hide effects.
func TestFileNeedsLeader(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		f, r := newFixture(machinetest.Start(t)), api.SettingsRequest{YAML: "replicas: 5"}
		before := f.revision()
		f.Leader.SetReady(0)
		_, showErr := f.files.ShowSettings(t.Context())
		_, previewErr := f.files.PreviewSettings(t.Context(), r)
		_, applyErr := f.files.ApplySettings(t.Context(), r)
		for _, err := range []error{showErr, previewErr, applyErr} {
			if !errors.Is(err, catalog.ErrUnavailable) || f.revision() != before {
				t.Errorf("got %v, want catalog.ErrUnavailable and no change", err)
			}
		}
	})
}

func TestFileCannotLockEveryoneOut(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		f := newFixture(machinetest.Start(t))
		f.caller.OwnsDataDir = true
		f.refuses("access: {api: token}", "no operator has a token")
	})
}

// The checks of today must not reject what an older version has stored, or the cluster's own file could not be edited.
func TestFileKeepsStoredEntries(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		f := startAsOperator(t)
		unfiltered, err := catalog.Upstream{Name: "microsoft"}.Complete()
		f.Check(err)
		f.Commit(raftfsm.AddUpstream{Upstream: unfiltered})
		f.mustApply(strings.Replace(f.show(), "\nupstreams:\n", "\nupstreams:\n  - name: debian\n", 1))
		if list := f.FSM.Upstreams(); len(list) != 2 || !reflect.DeepEqual(list[1], unfiltered) {
			t.Errorf("upstreams = %+v, want a new one before the stored one", list)
		}
	})
}
