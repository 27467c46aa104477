package remedy

// Remedies for a request without a valid token. Released clients look for the name of the variable, and then add no advice.
var (
	SendToken = define("send-token", "set SYMKEEP_TOKEN, or include the token in the server URL, as in https://_:TOKEN@symbols", "log in")
	SetToken  = define("set-token", "set SYMKEEP_TOKEN to {1}", "log in with {1}")
)

// Remedies for changes that a node refuses.
var (
	DiscardNow    = define("discard-now", "to end it now, run `symkeep package discard {1}`", "to end it now, click Discard on the package's page")
	AddLimit      = define("add-limit", "add last=N, days=N, used=N or forever", "enter a number of builds or days, or keep the builds forever")
	SelectEvents  = define("select-events", "set --on to one or more of good, fixed, failed, stuck and alarm", "select at least one under “Notify when”")
	ListTokens    = define("list-tokens", "see `symkeep token list`", "reload the page to see the current tokens")
	ListUpstreams = define("list-upstreams", "see `symkeep upstream list`", "the Settings page lists all upstreams")
)
