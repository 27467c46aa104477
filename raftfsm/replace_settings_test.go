package raftfsm_test

import (
	"testing"

	"symkeep/internal/catalog"
	"symkeep/raftfsm"
)

var sampleReplaceSettings = raftfsm.ReplaceSettings{
	Settings:    raftfsm.ChangeSettings{Replicas: new(2)},
	RemoveRules: []string{"gone"},
	PutRules: []raftfsm.PutJobRule{{ID: "new", Rule: catalog.JobRule{
		Issuer: "https://ci.example.org", Audience: "symkeep", Claims: map[string]string{"id": "1"}, Grant: catalog.Grant{Role: catalog.RoleReader},
	}}},
	Upstreams:    &[]string{"vendor"},
	PutUpstreams: []catalog.Upstream{{Name: "vendor", URL: "https://vendor.example.org", Protocol: catalog.ProtocolSymSrv}},
	PublicNames:  &raftfsm.ChangePublicNames{Add: []string{"vendor"}},
	Bucket:       &raftfsm.SetBucket{Settings: catalog.BucketSettings{URL: "s3://backups"}, Replace: true},
}

// TestReplaceSettings spoils each part of the command in turn, and expects that none of the others takes effect.
func TestReplaceSettings(t *testing.T) {
	w := newCluster(t)
	w.ok(raftfsm.RaiseFeature{Level: raftfsm.PreviousFeature})
	w.ok(raftfsm.PutJobRule{ID: "gone", Rule: sampleReplaceSettings.PutRules[0].Rule})
	before, _ := w.fsm.Revision(catalog.SectionAll)
	for name, spoil := range map[string]func(*raftfsm.ReplaceSettings) error{
		"settings": func(c *raftfsm.ReplaceSettings) error { c.Settings.Replicas = new(0); return catalog.ErrInvalid },
		"rules": func(c *raftfsm.ReplaceSettings) error {
			c.PutRules = []raftfsm.PutJobRule{{ID: "a"}}
			return catalog.ErrInvalid
		},
		"names": func(c *raftfsm.ReplaceSettings) error { c.Upstreams = &[]string{"other"}; return catalog.ErrInvalid },
		"upstream": func(c *raftfsm.ReplaceSettings) error {
			c.PutUpstreams = []catalog.Upstream{{Name: "vendor"}}
			return catalog.ErrInvalid
		},
		"bucket": func(c *raftfsm.ReplaceSettings) error {
			c.Bucket = &raftfsm.SetBucket{Number: 9}
			return catalog.ErrConflict
		},
	} {
		c := sampleReplaceSettings
		want := spoil(&c)
		w.refuse(c, want)
		if after, _ := w.fsm.Revision(catalog.SectionAll); after != before {
			t.Fatalf("a command with invalid %s has changed the settings", name)
		}
	}
	w.ok(sampleReplaceSettings)
	rules, err := w.fsm.JobRules()
	if err != nil || len(rules) != 1 || rules["new"].Issuer == "" || w.fsm.Settings().Replicas != 2 || len(w.fsm.Upstreams()) != 1 || w.fsm.Bucket().URL == "" {
		t.Errorf("rules %v, %v, settings %+v, upstreams %v, bucket %q", rules, err, w.fsm.Settings(), w.fsm.Upstreams(), w.fsm.Bucket().URL)
	}
	w.check()
}
