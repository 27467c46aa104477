package render_test

import (
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
)

func dumpWith(image, debug api.FindResponse) render.Dump {
	keys := []api.RoleAnswer{{Role: api.KeyImage, FindResponse: image}, {Role: api.KeyDebug, FindResponse: debug}}
	return render.NewDump([]api.ModuleReport{{Module: "till", Keys: keys}})
}

// TestDumpSentence expects "no symbols" only if the server has none.
func TestDumpSentence(t *testing.T) {
	missing, hidden := api.FindResponse{Answer: api.AnswerNeverSeen}, api.FindResponse{Answer: api.AnswerNeverSeen, Limited: true}
	for _, tt := range []struct {
		image, debug api.FindResponse
		want         string
	}{
		{missing, missing, "till has no symbols on this server."},
		{missing, api.FindResponse{Answer: api.AnswerServed}, "Some files of till are missing on this server."},
		{missing, api.FindResponse{Answer: api.AnswerPartial}, "Some files of till are missing on this server."},
		{hidden, hidden, "This token cannot find the files of till."},
	} {
		if got := dumpWith(tt.image, tt.debug).Sentence(); got != tt.want {
			t.Errorf("image %s, debug info %s: sentence = %q, want %q", tt.image.Answer, tt.debug.Answer, got, tt.want)
		}
	}
}

func TestAdviceForScopedToken(t *testing.T) {
	hidden := api.FindResponse{Answer: api.AnswerNeverSeen, Limited: true}
	if got := dumpWith(hidden, hidden).Lacking[0].Advice().Text; !strings.HasPrefix(got, render.OtherProductAdvice) {
		t.Errorf("advice = %q, want it to begin with the token's scope", got)
	}
}

func TestNotesShareTheirRemedy(t *testing.T) {
	var s api.Stacks
	s.Notes = []string{s.Advisories.Add("a lacks rules", remedy.Say("push them")), "plain", "also plain", s.Advisories.Add("b lacks rules", remedy.Say("push them"))}
	notes := render.NewCrash(s).Notes
	if len(notes) != 3 || notes[0].Text != "a lacks rules; b lacks rules" || notes[0].Remedy.Text != "push them" {
		t.Errorf("notes = %+v, want the remedy once", notes)
	}
}
