package oidc

import (
	"encoding/json"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// TestEmail checks which addresses pass a rule, and which become the name of a person. A rule that an earlier version stored
// does not ask for email_verified.
func TestEmail(t *testing.T) {
	const ann, email = "ann@example.org", `"email":"ann@example.org"`
	stored := map[string]string{"email": ann}
	for _, tt := range []struct {
		token, userInfo  string
		newRule, oldRule bool
		person           string
	}{
		{email + `,"email_verified":true`, email, true, true, ann},
		{email + `,"email_verified":"true"`, email, true, true, ann},
		{email + `,"xms_edov":true`, email, true, true, ann},
		{email + `,"xms_edov":"1"`, email, true, true, ann},
		{email, email + `,"email_verified":true`, true, true, ann},
		{`"name":"Ann"`, email + `,"email_verified":true`, true, true, ann},

		{email, email, false, true, "1"},
		{email + `,"email_verified":null,"preferred_username":"a@corp.example.org"`, email, false, true, "a@corp.example.org"},
		{email, `"email":"bob@example.org","email_verified":true`, false, true, "1"},
		{`"email_verified":true`, email, false, true, "1"},

		{email + `,"email_verified":false,"preferred_username":"bob"`, email, false, false, "bob"},
		{email + `,"email_verified":false,"preferred_username":"ann@example.org"`, email, false, false, "1"},
		{email + `,"email_verified":"false"`, email + `,"email_verified":true`, false, false, "1"},
		{email + `,"xms_edov":false`, email + `,"email_verified":true`, false, false, "1"},
		{email, email + `,"email_verified":false`, false, false, "1"},
	} {
		var token, userInfo Claims
		if json.Unmarshal([]byte(`{"sub":"1","aud":"web",`+tt.token+`}`), &token) != nil || json.Unmarshal([]byte(`{`+tt.userInfo+`}`), &userInfo) != nil {
			t.Fatalf("invalid JSON in %+v", tt)
		}
		c := token.with(userInfo)
		passes := func(claims map[string]string) bool {
			_, err := Match(map[string]catalog.JobRule{"a": {Issuer: "sso", Audience: "web", Claims: claims}}, "sso", c)
			if err != nil && !strings.Contains(errmsg.Line(err), "your email address is") {
				t.Errorf("%s with %s: the error does not explain the cause: %v", tt.token, tt.userInfo, err)
			}
			return err == nil
		}
		if newRule, oldRule := passes(RequireVerified(stored)), passes(stored); newRule != tt.newRule || oldRule != tt.oldRule || c.Person() != tt.person {
			t.Errorf("%s with %s: new rule %t, old rule %t, person %q, want %t, %t, %q",
				tt.token, tt.userInfo, newRule, oldRule, c.Person(), tt.newRule, tt.oldRule, tt.person)
		}
	}
}

// FuzzUserInfo expects that userinfo changes neither the audience nor a claim of the ID token.
func FuzzUserInfo(f *testing.F) {
	f.Add(`{"sub":"1","aud":"web","groups":["admins"],"email":"bob@example.org","email_verified":true}`)
	f.Add(`{"sub":"2","_claim_names":7}`)
	f.Fuzz(func(t *testing.T, answer string) {
		var l Login
		if json.Unmarshal([]byte(answer), &l.userInfo) != nil {
			return
		}
		c, _ := l.Complete(Claims{"sub": []byte(`"1"`), "groups": []byte(`["guests"]`), "email": []byte(`"ann@example.org"`)})
		if c["aud"] != nil || c.Subject() != "1" || !c.Has("groups", "guests") || !c.Has("email", "ann@example.org") || c.tooManyGroups() {
			t.Errorf("claims with the userinfo %s = %s", answer, c)
		}
	})
}
