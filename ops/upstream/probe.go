package upstream

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/render"
	"symkeep/internal/sys/sleep"
	"symkeep/internal/upstream"
	"symkeep/ops"
)

func testCommand(env ops.Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:   "test [NAME [KEY]]",
		Short: "test the connection from every node to the upstreams",
		Long: "Check an upstream's address, proxy, certificate and credentials. Every running node requests a\n" +
			"nonexistent file and expects a \"not found\" response. Without a NAME, all upstreams are tested.\n" +
			"The test also clears their cached misses.\n\n" +
			"To test a real download, pass a debugger request path or a build ID as KEY. It is handled like\n" +
			"any debugger request, so other upstreams may be queried too, and private names are not sent.\n\n" +
			"The exit status is 1 if a node cannot use an upstream or the file cannot be downloaded.",
		Example: "  symkeep upstream test\n" +
			"  symkeep upstream test microsoft ntdll.pdb/1EB9FACB04C73C5DEA7160764CD333D01/ntdll.pdb",
		Args: ops.Args(0, 2, "at most a NAME and a KEY"),
		RunE: func(cmd *cobra.Command, args []string) error {
			args = append(args, "", "")
			answer, err := ops.Send(cmd.Context(), &r.Servers, (*api.Client).TestUpstreams, api.TestUpstreamsRequest{Name: args[0], Key: args[1]})
			if err == nil {
				err = awaitFile(cmd.Context(), &r.Servers, &answer, env.Stderr)
			}
			if err != nil {
				return err
			}
			err = r.printer(env).Print(answer, func(w io.Writer) error { return writeTests(w, answer) })
			if err == nil && !answer.Passed {
				return &ops.ExitError{Code: ops.ExitFailure}
			}
			return err
		},
	}
	r.flags(c.Flags())
	return c
}

// awaitFile waits until the fetch of a test has ended, and updates the answer.
func awaitFile(ctx context.Context, servers *ops.Servers, answer *api.UpstreamTests, progress io.Writer) (err error) {
	running := func() bool {
		r := upstream.Result{Answers: answer.File.Upstreams}
		return r.Pending() || r.Continues()
	}
	if answer.File == nil || !running() || slices.ContainsFunc(answer.Upstreams, api.UpstreamTest.Failed) {
		return nil
	}
	fmt.Fprintln(progress, "waiting for the file, because the upstream is slow")
	for query := (api.FindQuery{Q: answer.File.Query}); err == nil && running(); {
		sleep.For(ctx, time.Second) // after an interrupt, the request fails at once
		*answer.File, err = ops.Send(ctx, servers, (*api.Client).Find, query)
	}
	answer.Passed = answer.File.IsServed()
	return err
}

func writeTests(w io.Writer, answer api.UpstreamTests) error {
	if len(answer.Upstreams) == 0 {
		return writeNone(w)
	}
	for _, u := range answer.Upstreams {
		fmt.Fprintln(w, render.CleanLine(u.Name+" at "+u.URL))
		for _, t := range u.Nodes {
			text := "ok, responded in " + (time.Duration(t.TookMS) * time.Millisecond).String()
			if t.Error != "" {
				text = "failed: " + t.Error
			}
			render.Wrap(w, "  from "+render.CleanLine(t.Node)+": ", text)
		}
	}
	if answer.File != nil {
		writeFile(w, answer.File)
	}
	result := "the test failed"
	if answer.Passed {
		result = "the test passed"
	}
	_, err := fmt.Fprintln(w, result)
	return err
}

// writeFile writes the steps of the request for a key.
func writeFile(w io.Writer, f *api.FindResponse) {
	fmt.Fprintln(w, render.CleanLine(f.Query))
	if f.Upstream == "" && len(f.Upstreams) == 0 {
		render.Wrap(w, "  packages: ", f.Text)
		render.Wrap(w, "  upstreams: ", "not queried")
		return
	}
	if f.Answer == api.AnswerServed {
		render.Wrap(w, "  packages: ", "found, but without DWARF")
	} else {
		render.Wrap(w, "  packages: ", "not found")
	}
	for _, a := range f.Upstreams {
		render.Wrap(w, "  ", "upstream "+a.Upstream+" "+render.UpstreamAnswer(a))
	}
	if f.Upstream != "" {
		render.Wrap(w, "  ", f.Text)
	}
}
