package render_test

import (
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

func TestForPage(t *testing.T) {
	for message, want := range map[string]string{
		"Rerun the job, or " + render.AdviceIgnore.Text("01JD3Z") + ".": "Rerun the job, or enter `01JD3Z` in the Ignore field below.",
		render.AdviceUnpinDelete.Text("01JD3Z", "01JD3Z"):               "click Unpin and then Delete on the package's page, which needs the pusher role",
		"Wait for the verdict: symkeep package show 01JD3Z.":            "Wait for the verdict on the package's page.",
		render.AdviceRevoke.Text("ab12 cd34"):                           "click Revoke next to the old one",
		render.AdviceAcceptBinary.Text("'my app' z.dll"):                "for a third-party binary, accept the gap on the page of its version",
		"no such name: invalid":                                         "no such name",
		"run `symkeep cluster check`":                                   "run `symkeep cluster check`",
	} {
		if got := render.ForPage(message); got != want {
			t.Errorf("ForPage(%q) = %q, want %q", message, got, want)
		}
	}
}

func TestCatalogErrorsNameFields(t *testing.T) {
	for field, rule := range map[string]catalog.NotifyRule{
		"Sender field":                 {Name: "a", On: []catalog.Outcome{catalog.OutcomeFailed}, To: []string{"a@example.org"}},
		"Products and Branches fields": {Name: "a", On: []catalog.Outcome{catalog.OutcomeAlarm}, To: []string{catalog.TargetWebhook + "https://example.org"}, Product: "app"},
	} {
		settings := catalog.DefaultSettings()
		settings.NotifyRules = []catalog.NotifyRule{rule}
		err := settings.Validate()
		if err == nil || !strings.Contains(render.ForPage(err.Error()), field) {
			t.Errorf("the error %v does not become advice about the %s", err, field)
		}
	}
}

func TestPinErrorNamesButton(t *testing.T) {
	err := catalog.CheckUnpinned("01JD3Z", "pinned by ann")
	if got := render.ForPage(err.Error()); !strings.HasSuffix(got, "click Unpin on its page first") {
		t.Errorf("ForPage(%q) = %q, want advice about the Unpin button", err, got)
	}
}
