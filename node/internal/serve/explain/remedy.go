package explain

import (
	"fmt"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/lazyre"
	"symkeep/internal/upstream"
)

// addRemedy adds advice to the result if the token's scope may hide the file, or if an upstream was not queried because the file name is
// private. Otherwise it may suggest a new upstream.
func (q *question) addRemedy(f *finder) {
	upstreams := f.fsm.Upstreams()
	isMiss := q.out.Answer == api.AnswerNeverSeen || q.out.Answer == api.AnswerPartial
	hasOtherCause := q.out.Behind != "" || q.lacking != nil
	switch {
	case len(upstreams) == 0 && f.limited && q.mayBeVendors && q.out.IsUnknownBuild():
		q.out.Limited = true
		q.out.Advise(remedy.Say("%s; otherwise %s", render.OtherProductAdvice, q.out.Advice))
	case len(upstreams) == 0:
	case q.out.Answer == api.AnswerUpstream && !f.limited:
		if advice := q.privateNameAdvice(f); advice != "" {
			q.out.Advise(remedy.Say("the file name is private, so only cached builds are served: %s", advice))
		}
	case !isMiss || hasOtherCause:
	case f.limited:
		q.out.Remedy, q.out.Limited = scopedTokenAdvice, true
	default:
		q.out.Remedy = q.privateNameAdvice(f)
	}
	if q.out.Answer == api.AnswerUpstream && f.needsToken(q.out.Upstream) {
		needsToken := remedy.Say("a debugger gets this file only with a token, because the upstream needs a secret")
		q.out.Advise(remedy.Join("; ", needsToken, q.out.Advice))
	}
	if q.out.Remedy != "" {
		q.out.Advise(remedy.Say("%s; %s", q.out.Advice, q.out.Remedy))
	} else if q.mayBeVendors {
		q.out.Advise(remedy.Say("%s; %s", q.out.Advice, remedy.AddUpstream.With()))
	}
	isCustomThirdParty := func(u catalog.Upstream) bool { return !u.IsPreset() && !u.Own }
	if !f.limited && !slices.ContainsFunc(upstreams, isCustomThirdParty) {
		q.out.Remedy = "" // public servers rarely have a private name, so the summary of a dump needs no such advice
	}
}

// needsToken reports whether debuggers need a token for the files of an upstream, although they need none for pushed symbols.
func (f *finder) needsToken(upstream string) bool {
	isClosed := func(u catalog.Upstream) bool { return u.Name == upstream && u.NeedsToken() }
	a := f.fsm.Access()
	return a.ClosesAPISources() && !a.Debuggers && slices.ContainsFunc(f.fsm.Upstreams(), isClosed)
}

// scopedTokenAdvice is the same for every key, so that it reveals nothing about other products.
const scopedTokenAdvice = "if the file is not from your product, ask an operator to run `symkeep find`; operators can also see other products, and which file names are withheld from upstreams"

// privateNameAdvice returns the commands that would allow querying an upstream that was skipped because the file name is private. It
// returns "" if no upstream was skipped for that reason.
func (q *question) privateNameAdvice(f *finder) string {
	l, _ := q.upstreamLookup()
	k, _ := upstream.KeyOf(l)
	var skipped []catalog.Upstream
	for _, u := range f.fsm.Upstreams() {
		servedOnlyFromCache := u.Name == q.out.Upstream && u.Skips(k, f.PrivacyOf) == catalog.SkipPrivate
		notQueried := slices.ContainsFunc(q.out.Upstreams, func(a upstream.Answer) bool { return a.Upstream == u.Name && a.Skip == catalog.SkipPrivate })
		if servedOnlyFromCache || notQueried {
			skipped = append(skipped, u)
		}
	}
	if len(skipped) == 0 {
		return ""
	}
	u := skipped[0]
	if custom := slices.IndexFunc(skipped, func(u catalog.Upstream) bool { return !u.IsPreset() }); custom >= 0 {
		u = skipped[custom] // more likely than a public server to have a private file
	}
	server := "URL"
	if f.operator { // only operators see the settings of upstreams
		server = commandWord(u.URL, "URL")
	}
	if u.Protocol != catalog.ProtocolSymSrv {
		server += " --protocol " + string(u.Protocol)
	}
	vendor := fmt.Sprintf("if the file comes from the vendor behind %s, allow requests for it with `symkeep upstream public %s`", u.Name, commandWord(k.Name, "NAME"))
	if u.IsPreset() {
		return vendor
	}
	own := fmt.Sprintf("if %s is your own server, run `symkeep upstream add %[1]s %s --own --replace`", u.Name, server)
	if len(u.Details()) > 0 {
		own += " with its other flags, which `symkeep upstream list` shows"
	}
	return own + "; " + vendor
}

var plainWord = lazyre.New(`^[0-9A-Za-z_][0-9A-Za-z_.:/+@~-]*$`)

// commandWord returns text if it is safe to use unquoted in any shell, and placeholder otherwise. File names come from untrusted crash
// dumps.
func commandWord(text, placeholder string) string {
	if plainWord().MatchString(text) {
		return text
	}
	return placeholder
}
