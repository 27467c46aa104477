package ops

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/defuse"
)

// YesFlag adds --yes to a command that otherwise only prints its plan.
func YesFlag(f *pflag.FlagSet, yes *bool) {
	f.BoolVar(yes, "yes", false, "apply the change; without this flag, the command only shows the plan")
}

// AcceptYes adds a --yes that changes nothing, for a command that loses no data, so that scripts may pass it to every command.
func AcceptYes(f *pflag.FlagSet) {
	f.Bool("yes", false, "has no effect on this command")
	f.Lookup("yes").Hidden = true
}

// ErrNeedsYes is the usage error of a command that printed its plan and changed nothing, because --yes was missing.
var ErrNeedsYes = errmsg.New(ErrUsage, remedy.Say("run the command again with --yes to proceed"), "nothing was changed")

// confirm asks the person at the terminal. The answer is no unless it is y or yes.
func (e Env) confirm(ctx context.Context, question string) error {
	fmt.Fprintf(render.Unguarded(e.Stderr), "%s [y/N] ", defuse.Text(question))
	answer := make(chan string, 1)
	go func() { // a read from a terminal cannot be cancelled, so this may end only with the program
		line, _ := bufio.NewReader(e.Terminal).ReadString('\n')
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case a := <-answer:
		if a != "y" && a != "yes" {
			return errors.New("nothing was changed")
		}
		return nil
	}
}

// PrintPlan writes to standard error what a command is about to do, with or without --yes.
func (e Env) PrintPlan(lines ...string) {
	for i, line := range lines {
		head := "      "
		if i == 0 {
			head = "plan: "
		}
		render.Wrap(e.Stderr, head, line)
	}
}
