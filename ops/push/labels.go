package push

import (
	"github.com/spf13/pflag"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/ops"
)

// labelFlags are the flags that set the labels of a push.
type labelFlags struct {
	branch, tag string
	pairs       []string
}

func (l *labelFlags) add(f *pflag.FlagSet) {
	f.StringVar(&l.branch, "branch", "", "record the `NAME` of the Git branch; short for --label branch=NAME")
	f.StringVar(&l.tag, "tag", "", "record the `NAME` of the Git tag; short for --label tag=NAME")
	f.StringArrayVar(&l.pairs, "label", nil, "add a `KEY=VALUE` label to the package, such as channel=beta; may be repeated")
}

// parse returns the labels. An empty --branch or --tag counts as unset, so that a script can pass --tag "$TAG" for every build.
func (l *labelFlags) parse() (map[string]string, error) {
	labels, err := ops.Labels(l.pairs)
	if err != nil {
		return nil, err
	}
	for _, flag := range []struct{ name, value string }{{catalog.LabelBranch, l.branch}, {catalog.LabelTag, l.tag}} {
		switch other, set := labels[flag.name]; {
		case flag.value == "":
		case set && other != flag.value:
			return nil, errmsg.New(ops.ErrUsage, remedy.Say("set only one of them"),
				"--%s or %s is %q, but the %s label is %q", flag.name, ops.EnvName(flag.name), flag.value, flag.name, other)
		default:
			labels[flag.name] = flag.value
		}
	}
	return labels, nil
}
