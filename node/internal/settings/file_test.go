package settings

import (
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/defuse"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
)

// notInFile gives the reason for each stored field that the file omits.
var notInFile = map[string]string{
	"Settings.RepairPaused":           "a pause is an operator's reaction to an incident, which a pipeline must not end",
	"Settings.FormerPinTags":          derived,
	"Settings.NewReceivers":           derived,
	"JobRule.Creator":                 derived,
	"JobRule.Created":                 derived,
	"Grant.PusherOf":                  "only tokens have it",
	"BucketSettings.Versioned":        derived,
	"BucketSettings.SameDisk":         derived,
	"BucketSettings.RemovedDirectory": "the directory is an option of the nodes",
}

const derived = "the cluster records it by itself"

// TestFileIsComplete changes each stored field in turn, and expects the file to change.
func TestFileIsComplete(t *testing.T) {
	var rule catalog.JobRule
	var s state
	reset := func(target string) {
		rule = catalog.JobRule{Claims: map[string]string{"ref": "*"}}
		s = state{upstreams: []catalog.Upstream{{}}}
		s.Policy, s.Retention, s.NotifyRules = &catalog.Policy{}, []catalog.RetentionRule{{}}, []catalog.NotifyRule{{To: []string{target}}}
	}
	text := func() string {
		s.trust = map[string]catalog.JobRule{"id": rule}
		return commented(s)
	}
	fields := func() map[string]reflect.Value {
		all := map[string]reflect.Value{}
		for _, root := range []any{&s.Settings, &rule, &s.upstreams[0], &s.bucket.BucketSettings} {
			collectFields(reflect.ValueOf(root).Elem(), all)
		}
		return all
	}
	reset("")
	for _, name := range slices.Sorted(maps.Keys(fields())) {
		isShown := slices.ContainsFunc([]string{catalog.TargetAuthor, catalog.TargetGitHub}, func(target string) bool {
			reset(target)
			before := text()
			if notInFile[name] == "" {
				change(t, name, fields()[name])
			}
			return text() != before
		})
		if !isShown && notInFile[name] == "" {
			t.Errorf("the file does not show %s: add it as the package comment describes, or add it to notInFile", name)
		}
	}
	for name := range notInFile {
		if !fields()[name].IsValid() {
			t.Errorf("%s no longer exists: remove it from notInFile", name)
		}
	}
}

// collectFields adds the fields of a struct to all. It descends into structs, and into the first element of their lists.
func collectFields(v reflect.Value, all map[string]reflect.Value) {
	for field, value := range v.Fields() {
		name := v.Type().Name() + "." + field.Name
		inner := reflect.Indirect(value)
		if inner.Kind() == reflect.Slice && inner.Len() > 0 {
			inner = inner.Index(0)
		}
		if inner.Kind() == reflect.Struct && notInFile[name] == "" {
			collectFields(inner, all)
		} else {
			all[name] = value
		}
	}
}

func change(t *testing.T, name string, v reflect.Value) {
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(true)
	case reflect.String:
		v.SetString("a=b")
	case reflect.Int, reflect.Int64:
		v.SetInt(1000)
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		change(t, name, v.Index(0))
	default:
		t.Errorf("%s is a new kind of setting: give it a value in TestFileIsComplete", name)
	}
}

// The fields of schema.Head, which has all settings except for the trust rules.
const (
	headInState = "Settings Bucket Upstreams PublicNames"
	headRecords = `Schema AppliedIndex AppliedTerm LastCommand Hash ClusterID CreatedAt Feature Clock NextMember States Pending Histogram
		FrozenUntil CheckedAt Tokens Limited OwnersSince UsesSince Rounds PrivateScan PinsSince ChangedAt DefaultsSince AliasScan
		ProtectionSince Members Departed Layout Kept Alarms`
)

// TestSectionsAreComplete fails if the catalog gets a section or a setting that a file can't save.
func TestSectionsAreComplete(t *testing.T) {
	inState := []catalog.Section{"access", "bucket", "ignored", "mail", "notify", "policy", "replication", "retention", "trust", "upstreams"}
	if !slices.Equal(catalog.Sections, inState) {
		t.Errorf("the catalog has the sections %q, but the file only has %q", catalog.Sections, inState)
	}
	for field := range reflect.TypeFor[schema.Head]().Fields() {
		if !slices.Contains(strings.Fields(headInState+" "+headRecords), field.Name) {
			t.Errorf("the catalog has the new field %s: if it is a setting, add it to the file and to headInState, and otherwise to headRecords", field.Name)
		}
	}
	p := planner{}
	p.next.ExcludedTags = []string{"*nightly*"} // a command has this field only if it needs it
	for _, s := range sectionsOf(fileOf(state{})) {
		if help[s.name].about == "" {
			t.Errorf("the section %s has no comment", s.name)
		}
		if s.name != "trust" { // it needs the tokens
			p.addToCommand(t.Context(), s.name)
		}
	}
	for field, value := range reflect.ValueOf(p.command.Settings).Fields() {
		if value.IsNil() && notInFile["Settings."+field.Name] == "" {
			t.Errorf("no section of the file sets %s of %T", field.Name, raftfsm.ChangeSettings{})
		}
	}
}

func TestExamplesParse(t *testing.T) {
	template := commented(state{Settings: catalog.DefaultSettings()})
	for name, h := range help {
		if h.example == "" {
			continue
		}
		f, _, err := parse(h.example)
		if sections := sectionsOf(f); err != nil || len(sections) != 1 || sections[0].name != name {
			t.Errorf("the example for %s has the sections %v, %v", name, sections, err)
		}
		if first, _, _ := strings.Cut(h.example, "\n"); !strings.Contains(template, "#   "+first) {
			t.Errorf("the template lacks the example for %s", name)
		}
	}
}

func TestShownWebhook(t *testing.T) {
	for _, address := range []string{
		"https://chat.example.org", "https://chat.example.org/hook", "http://ci:8080/api/v2/build-hook-12/7/", "https://chat.example.org/T000/{secret}?x=1",
	} {
		if got := shownWebhook(address); got != address {
			t.Errorf("shownWebhook(%q) = %q, want it unchanged", address, got)
		}
	}
	for _, path := range []string{
		"/services/T000/B000/XXXXXXXX", "/hooks/xjqpwkzmrtbnvcdfghslyaeiou", "/hook?token=abc", "/api/webhooks/123456/abc", "/s3cr3t",
		"/0c6a2f5e-8d1b-4c7a-9e3f-2b5d7f9a1c3e", "/hook;key=abc", "/hooks/qxkzjwmvbtrp",
	} {
		if got, want := shownWebhook("https://chat.example.org"+path), "https://chat.example.org/{hidden}"; got != want {
			t.Errorf("the path %s is shown as %q, want %q", path, got, want)
		}
	}
}

// FuzzParse also checks that a text survives the way through a file and the CLI's output.
func FuzzParse(f *testing.F) {
	f.Add(commented(state{Settings: catalog.DefaultSettings()}))
	for _, h := range help {
		f.Add(h.example)
	}
	for _, text := range []string{"yes", "1e3", "~", "a: b", "##[error]x", "::x\n::y", "\u202e", " a ", "a\tb", "trust: &a [*a]", "<<", "\na", "\ta\nb", "a\n", "-----A-----\nYQ==\n"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if f, _, err := parse(text); err == nil {
			linesOf(f)
		} else if !errors.Is(err, catalog.ErrInvalid) {
			t.Errorf("parse(%q) = %v, want catalog.ErrInvalid", text, err)
		}
		if strings.TrimSpace(text) == "" || strings.ToValidUTF8(text, "") != text {
			return
		}
		printed := defuse.Text(commented(state{upstreams: []catalog.Upstream{{Name: "a", Authority: text, Never: []string{text}}}}))
		again, _, err := parse(printed)
		if err != nil {
			t.Fatalf("cannot read %q back: %v", text, err)
		}
		if u := (*again.Upstreams)[0]; u.Authority != text || u.Never[0] != text {
			t.Errorf("%q was read back as %q and %q", text, u.Authority, u.Never[0])
		}
	})
}
