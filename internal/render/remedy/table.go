package remedy

// forms are the wordings of one remedy. {1} stands for its first argument.
type forms struct{ terminal, page string }

var table = map[ID]forms{}

func define(id ID, terminal, page string) ID {
	table[id] = forms{terminal, page}
	return id
}

// Remedies about packages.
var (
	UnpinFirst = define("unpin-first", "to remove it anyway, first run `symkeep package unpin {1}`", "to remove it anyway, first click Unpin on its page")

	AwaitVerdict = define("await-verdict", "wait for the verdict: symkeep package show {1}", "wait for the verdict on the package's page")
	FindCause    = define("find-cause", "find the cause with symkeep package show {1}, then run symkeep package retry {1}",
		"find the cause on the package's page, then click Retry validation there")
	Undelete     = define("undelete", "run symkeep package undelete {1} to restore it", "click Restore on the package's page to restore it")
	SeeFindings  = define("see-findings", "to see all findings, run symkeep package show {1}", "the package's page lists all findings")
	CheckSimilar = define("check-similar", "check the state of the package that contains the similar file: symkeep package show {1}",
		"check the state of the package that contains the similar file")
	PinReleases  = define("pin-releases", "pin shipped releases with `symkeep package pin PRODUCT VERSION`", "pin shipped releases on their pages under Releases")
	ListProducts = define("list-products", "run `symkeep package list` to see the products", "the Releases tab lists the products")
	ListAccepted = define("list-accepted", "list them with `symkeep release accepted {1}`", "reload the page to see the waivers")
	AcceptBinary = define("accept-binary", "for a third-party binary, run `symkeep release accept {1}`",
		"for a third-party binary, accept the gap on the page of its release")
)

// Remedies for the gaps of a version. Those are whole sentences, which some of these entries begin.
var (
	Restore        = define("restore", "Run `symkeep package undelete {1}`", "Click Restore on the package's page")
	SeeErrors      = define("see-errors", "Run `symkeep package show {1}` to see the errors", "Open the package to see the errors")
	Retry          = define("retry", "Run `symkeep package retry {1}`", "Click Retry validation on the package's page")
	Delete         = define("delete", "run `symkeep package delete {1}` with the pusher role", "delete the package")
	UnpinAndDelete = define("unpin-and-delete", "run `symkeep package unpin {1}` and then `symkeep package delete {1}` with the pusher role",
		"unpin and delete the package")
	LeaveRelease = define("leave-release", "run `symkeep package unpin {1}` and then `symkeep package delete {1}` with the pusher role. "+
		"Unpinning by ID leaves the rest of the release pinned. If you have given up the whole version, run `symkeep package unpin {2}` instead",
		"unpin and delete the package")
	Discard          = define("discard", "run `symkeep package discard {1}`", "click Discard on the package's page")
	RerunOrIgnore    = define("rerun-or-ignore", "rerun the job or use `--ignore {1}`", "rerun the job")
	AcceptEverywhere = define("accept-everywhere", "To accept every gap in these files in all versions, run `symkeep release accept {1}`.",
		"To cover all releases, add a pattern under Waivers below.")
)

// Remedies about crashes.
var (
	NameProgram    = define("name-program", "specify the file with --module {1}=FILE", "enter its name under “Pushed file name”")
	ConfirmProgram = define("confirm-program", "confirm this with --module", "confirm this under “Pushed file name”")
	AskForSystem   = define("ask-for-system", "ask an operator for a token that includes `--product system`",
		"ask an operator for a token that includes the product `system`")
)

// Remedies about tokens and the cluster.
var (
	RevokeOld = define("revoke-old", "if the new token is a replacement, run `symkeep token revoke {1}`",
		"if the new token is a replacement, click Revoke next to the old one")
	UseUnscopedToken = define("use-unscoped-token", "use a token created without --product or --no-sources",
		"use a token that can read all products and their source files")
	AddSystem = define("add-system", "if you push them under the product name system, add `--product system`",
		"if you push them under the product name system, add `system` to the token's products")
	StartMajority = define("start-majority", "start a majority of the voters (`symkeep cluster check` shows which are down)",
		"start the nodes that are down, which the Cluster page lists")
)

// Remedies about upstreams.
var (
	BlockNames = define("block-names", "block your company's names with a pattern such as --never 'acme*', or list the vendor's names with --only",
		"enter your company's names under “Names to block”, with a pattern such as `acme*`")
	AddUpstream = define("add-upstream", "for a system or third-party file, add the vendor's symbol server with symkeep upstream add",
		"for a system or third-party file, an operator can add the vendor's symbol server on the Settings page")
	AddMicrosoft = define("add-microsoft", "run `symkeep upstream add microsoft --never 'YOUR-NAMES*'`", "add the public server `microsoft` on the Settings page")
	AddDebian    = define("add-debian", "run `symkeep upstream add debian`", "add the public server `debian` on the Settings page")
)

// Remedies about notifications.
var (
	SetSender    = define("set-sender", "run `symkeep cluster mail set --from ADDRESS`", "enter one in the Sender field")
	ChangeSender = define("change-sender", "set a sender that the relay allows, with `symkeep cluster mail set --from ADDRESS`",
		"set a sender that the relay allows, in the Sender field")
	ClearProducts = define("clear-products", "remove --product and --branch", "clear the Products and Branches fields")
)
