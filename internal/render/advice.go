package render

import (
	"regexp"
	"strings"
	"sync"
)

// An Advice is a next step that is done differently in a terminal and on a page of the web interface. Messages carry its terminal
// form, because they are stored, cached and passed between nodes before anyone knows who reads them. ForPage converts them.
type Advice struct {
	terminal string // names a command or a flag; each %s is an argument, such as an ID
	page     string // names a field or a button; ${1} is the first argument
	keyword  string // the start of terminal in lower case, which rules out most messages faster than pattern
	pattern  func() *regexp.Regexp
}

// allAdvice lists every Advice in the order in which ForPage applies them.
var allAdvice []Advice

// arguments converts each %s to a pattern. At the end of a command in backticks, it may stand for several words.
var arguments = strings.NewReplacer("%s`", "([^`]+)`", "%s", `([\w-]+)`)

func newAdvice(terminal, page string) Advice {
	pattern := sync.OnceValue(func() *regexp.Regexp {
		expression := arguments.Replace(regexp.QuoteMeta(terminal))
		return regexp.MustCompile("(?i)" + expression) // the advice may start a sentence
	})
	keyword, _, _ := strings.Cut(strings.ToLower(terminal), "%s")
	a := Advice{terminal, page, keyword, pattern}
	allAdvice = append(allAdvice, a)
	return a
}

// Advice about packages.
var (
	AdviceAwaitVerdict = newAdvice("wait for the verdict: symkeep package show %s", "wait for the verdict on the package's page")
	AdviceFindCause    = newAdvice("find the cause with symkeep package show %s, then run symkeep package retry %s",
		"find the cause on the package's page, then click Retry validation there")
	AdviceUndelete     = newAdvice("run symkeep package undelete %s to restore it", "click Restore on the package's page to restore it")
	AdviceRestore      = newAdvice("Run `symkeep package undelete %s`", "Click Restore on the package's page")
	AdviceSeeFindings  = newAdvice("to see all findings, run symkeep package show %s", "the package's page lists all findings")
	AdviceCheckSimilar = newAdvice("the similar file: symkeep package show %s", "the similar file")
	AdviceSeeErrors    = newAdvice("Run `symkeep package show %s` to see the errors", "Open the package to see the errors")
	AdviceRetry        = newAdvice("Run `symkeep package retry %s`", "Click Retry validation on the package's page")
	AdvicePinReleases  = newAdvice("pin shipped releases with `symkeep package pin PRODUCT VERSION`", "pin shipped releases on their pages under Releases")
	AdviceUnpinDelete  = newAdvice("run `symkeep package unpin %s` and then `symkeep package delete %s` with the pusher role",
		"click Unpin and then Delete on the package's page, which needs the pusher role")
	AdviceDelete       = newAdvice("run `symkeep package delete %s` with the pusher role", "click Delete on the package's page, which needs the pusher role")
	AdviceUnpinRelease = newAdvice("the whole version, run `symkeep package unpin %s`", "the whole version, click Unpin at the top of this page")
	AdviceDiscard      = newAdvice("run `symkeep package discard %s`", "click Discard on the package's page")
	AdviceIgnore       = newAdvice("use `--ignore %s`", "enter `${1}` in the Ignore field below")
	AdviceListProducts = newAdvice("run `symkeep package list` to see the products", "the Releases tab lists the products")
	AdviceAcceptBinary = newAdvice("for a third-party binary, run `symkeep release accept %s`", "for a third-party binary, accept the gap on the page of its version")

	AdviceAcceptEverywhere = newAdvice("To accept every gap in these files in all versions, run `symkeep release accept %s`",
		"To accept every gap in these files in all versions, enter their names and click Accept matching gaps below")
)

// Advice about crashes.
var (
	AdviceNameProgram    = newAdvice("specify the file with --module %s=FILE", "enter its name under “Pushed file name”")
	AdviceConfirmProgram = newAdvice("confirm this with --module", "confirm this under “Pushed file name”")
	AdviceAskForSystem   = newAdvice("a token that includes `--product system`", "a token that includes the product `system`")
)

// Advice about settings.
var (
	AdviceRevoke        = newAdvice("run `symkeep token revoke %s`", "click Revoke next to the old one")
	AdviceFindDown      = newAdvice("`symkeep cluster check` shows which are down", "the Cluster page shows which are down")
	AdviceUnscopedToken = newAdvice("a token created without --product or --no-sources", "a token that can read all products and their source files")

	AdviceAddSystem  = newAdvice("add `--product system`", "add `system` to the token's products")
	AdviceBlockNames = newAdvice("block your company's names with a pattern such as --never 'acme*', or list the vendor's names with --only",
		"enter your company's names under “Names to block”, with a pattern such as `acme*`")
	AdviceAddUpstream = newAdvice("add the vendor's symbol server with symkeep upstream add", "an operator can add the vendor's symbol server on the Cluster page")

	AdviceChangeSender = newAdvice("with `symkeep cluster mail set --from ADDRESS`", "in the Sender field")
	AdviceAddMicrosoft = newAdvice("run `symkeep upstream add microsoft --never 'YOUR-NAMES*'`", "add the public server `microsoft` on the Cluster page")
	adviceAddDebian    = newAdvice("run `symkeep upstream add debian`", "add the public server `debian` on the Cluster page")
)

// The catalog cannot import this package, so its errors spell this advice out.
var (
	_ = newAdvice("run `symkeep cluster mail set --from ADDRESS`", "enter one in the Sender field")
	_ = newAdvice("remove --product and --branch", "clear the Products and Branches fields")
	_ = newAdvice("unpin it first with symkeep package unpin", "click Unpin on its page first")
)

// Text returns the terminal form of the advice, with the arguments filled in.
func (a Advice) Text(args ...string) string {
	text := a.terminal
	for _, arg := range args {
		text = strings.Replace(text, "%s", arg, 1)
	}
	return text
}

// ForPage returns a message with the page form of each Advice in it.
func ForPage(message string) string {
	lower := strings.ToLower(message)
	for _, a := range allAdvice {
		if strings.Contains(lower, a.keyword) {
			message = a.pattern().ReplaceAllStringFunc(message, a.pageForm)
		}
	}
	return message
}

// pageForm converts one occurrence of the terminal form. It keeps a capital letter at the start.
func (a Advice) pageForm(terminal string) string {
	page := a.pattern().ReplaceAllString(terminal, a.page)
	if 'A' <= terminal[0] && terminal[0] <= 'Z' {
		return strings.ToUpper(page[:1]) + page[1:]
	}
	return page
}
