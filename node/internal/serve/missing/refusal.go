package missing

import (
	"symkeep/internal/api"
	"symkeep/internal/render/remedy"
)

const useDebug = "ask the developer to use `symkeep debug`, or to add a debugger token to the debugger's settings"

var refusalTexts = map[api.Refusal]struct{ text, next string }{
	api.RefusedNoToken:      {"symbols need a token", useDebug},
	api.RefusedInvalidToken: {"the token is not valid", "find the token and the client's address in the audit log, and replace the token"},
	api.RefusedSource:       {"source files need a token", useDebug},
	api.RefusedEmbedded:     {"the file embeds source code", "ask the developer to use `symkeep debug` with a token that may read sources, or build without `-g3` and embedded sources"},
	api.RefusedScope:        {"the token's scope excludes it", "if the developer should have it, create a token with a wider scope"},
}

// explainRefusal completes a refused symbol. a is what the cluster knows about its key.
func explainRefusal(m api.MissingSymbol, a api.FindResponse) api.MissingSymbol {
	m.Answer, m.Text = api.AnswerRefused, "refused: "+string(m.Refusal) // a newer node may know more reasons
	if known, ok := refusalTexts[m.Refusal]; ok {
		m.Text, m.Next, m.Advice = "refused because "+known.text, known.next, remedy.Say("%s", known.next)
	}
	if m.Module == "" && len(a.Found) > 0 {
		m.Module, m.Own = a.Found[0].Candidate.Name, true
	}
	return m
}
