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
)
