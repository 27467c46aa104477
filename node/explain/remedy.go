package explain

import (
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/sys/lazyre"
	"symkeep/internal/upstream"
)

// addRemedy adds what to do if an upstream may have a file, but a limit or a private name hides it.
func (q *question) addRemedy(f *finder) {
	switch {
	case len(f.fsm.Upstreams()) == 0:
	case q.out.Answer == api.AnswerUpstream && !f.limited:
		if advice := q.privateAdvice(f); advice != "" {
			q.out.Next = "the file name is private, so only cached builds are served: " + advice
		}
	case q.out.Answer != api.AnswerNeverSeen && q.out.Answer != api.AnswerPartial, q.out.Behind != "", q.lacking != nil:
	case f.limited:
		q.out.Remedy, q.out.Limited = limitAdvice, true
	default:
		q.out.Remedy = q.privateAdvice(f)
	}
	if q.out.Remedy != "" {
		q.out.Next = strings.TrimSuffix(q.out.Next, addVendor) + "; " + q.out.Remedy
	}
	if !f.limited && !slices.ContainsFunc(f.fsm.Upstreams(), func(u catalog.Upstream) bool { return !u.IsPreset() && !u.Own }) {
		q.out.Remedy = "" // public servers rarely have a private name, so the summary of a dump needs no such advice
	}
}

// limitAdvice is the same for every key, so it says nothing about other products.
const limitAdvice = "if the file is not from your product, ask an operator to run `symkeep find`; operators can also see other products, and which file names are withheld from upstreams"

// privateAdvice says how to get a file from an upstream that is not asked because the name is private.
func (q *question) privateAdvice(f *finder) string {
	l, _ := q.upstreamLookup()
	k, _ := upstream.KeyOf(l)
	var skipped []catalog.Upstream
	for _, u := range f.fsm.Upstreams() {
		if u.Name == q.out.Upstream && u.Skips(k, f.fsm.IsPrivate) == catalog.SkipPrivate ||
			slices.ContainsFunc(q.out.Upstreams, func(a upstream.Answer) bool { return a.Upstream == u.Name && a.Skip == catalog.SkipPrivate }) {
			skipped = append(skipped, u)
		}
	}
	if len(skipped) == 0 {
		return ""
	}
	u := skipped[max(0, slices.IndexFunc(skipped, func(u catalog.Upstream) bool { return !u.IsPreset() }))]
	server := "URL"
	if f.operator || u.IsPreset() { // only operators see the settings of upstreams
		server = commandWord(u.URL, "URL")
	}
	if u.Protocol != catalog.ProtocolSymSrv {
		server += " --protocol " + string(u.Protocol)
	}
	text := ""
	if !u.IsPreset() {
		text = fmt.Sprintf("if %s is your own server, run `symkeep upstream add %[1]s %s --own --replace`; ", u.Name, server)
	}
	text += fmt.Sprintf("if the file comes from the vendor behind %s, allow requests for it with `symkeep upstream add %[1]s-names %s --only %s`", u.Name, server, commandWord(k.Name, "NAME"))
	if !u.IsPreset() && len(u.Details()) > 0 {
		text += "; also pass the other flags of " + u.Name + ", which `symkeep upstream list` shows"
	}
	return text
}

var plainWord = lazyre.New(`^[0-9A-Za-z_][0-9A-Za-z_.:/+@~-]*$`)

// commandWord returns a text if it needs no quotes in any shell, or else a placeholder. Names come from the dumps of strangers.
func commandWord(text, placeholder string) string {
	if plainWord().MatchString(text) {
		return text
	}
	return placeholder
}
