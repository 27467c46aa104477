package main

import (
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"symkeep/cmd/symkeep/internal/service"
	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/localpath"
	"symkeep/ops"
	"symkeep/ops/backup"
	"symkeep/ops/cluster"
	"symkeep/ops/dropin"
	"symkeep/ops/fetch"
	"symkeep/ops/find"
	"symkeep/ops/importer"
	"symkeep/ops/push"
	"symkeep/ops/push/ci"
	"symkeep/ops/release"
	"symkeep/ops/symbolicate"
	"symkeep/ops/upstream"
)

// dialerKey is the context key of an api.DialFunc, with which tests in virtual time replace the network.
type dialerKey struct{}

func newRootCommand(out streams, lookup func(string) (string, bool)) *cobra.Command {
	root := ops.Group("symkeep", "a clustered symbol server")
	root.Long = "symkeep is a symbol server. It stores the debug symbols and binaries from your builds, and serves\n" +
		"them to debuggers, profilers and crash analysis tools.\n\n" +
		"To get started, run `symkeep node` to start a server, `symkeep login` to connect to it, and\n" +
		"`symkeep push` to upload a build. Commands use your saved login unless you pass --server.\n" +
		"On a node, root can run admin commands without a token by passing --data-dir DIR instead.\n\n" +
		"Most flags can also be set in the environment (--http-addr becomes SYMKEEP_HTTP_ADDR) or in the\n" +
		"YAML file given with --config. Flags override environment variables, which override the file.\n" +
		"Flags marked \"command line only\" cannot be set in either way.\n\n" +
		"Exit status:\n" +
		"  0  success\n" +
		"  1  general error, or interrupted\n" +
		"  2  invalid flag or argument\n" +
		"  3  validation failed\n" +
		"  4  temporary failure, try again later\n" +
		"  5  authentication failed or permission denied\n" +
		"  6  the cluster differs from the settings file"
	root.SilenceErrors, root.SilenceUsage = true, true
	root.SetOut(measured(out.help))
	root.SetErr(out.stderr)
	root.SetFlagErrorFunc(flagError)
	root.SetUsageTemplate(usageTemplate(root))
	if render.Columns(root.OutOrStdout()) > 0 {
		useTerminalHelp(root)
	}
	root.Version = buildVersion()
	root.SetVersionTemplate(versionLine())
	root.PersistentFlags().String("config", "", "read default flag values from this YAML `FILE`")
	root.PersistentPreRunE = func(cmd *cobra.Command, args []string) error {
		out.detectMSBuild(cmd, ops.Getenv(lookup))
		if err := applySettings(cmd, lookup); err != nil {
			return err
		}
		configDir, _ := lookup("SYMKEEP_CONFIG_DIR")
		if err := errors.Join(refuseURLs(cmd, args), localpath.Check("SYMKEEP_CONFIG_DIR", configDir)); err != nil {
			return ops.Usage("%w", err)
		}
		applyLogin(cmd, lookup)
		if dial, ok := cmd.Context().Value(dialerKey{}).(api.DialFunc); ok {
			ops.ServersOf(cmd.Flags()).UseDialer(dial)
		}
		return nil
	}

	env := ops.Env{
		Stdout: measured(out.stdout), Stderr: measured(out.stderr), Terminal: terminal(out.stderr.To), User: currentUser(), Now: time.Now,
		ReadSecret: secretReader(out.stderr.To), LoginFile: loginFile(lookup), Offline: offlineCommands{},
	}
	root.AddCommand(newNodeCommand(), newValidateCommand(), push.Command(env, lookup), push.CheckCommand(env, lookup), newVersionCommand(env))
	root.AddCommand(ops.Commands(env)...)
	root.AddCommand(service.Command(env, runServiceNode), release.Command(env))
	root.AddCommand(cluster.Command(env), find.Command(env), fetch.Command(env), backup.Command(env), importer.Command(env), dropin.Command(env, push.CILabels(lookup)))
	root.AddCommand(symbolicate.Command(env), upstream.Command(env), fetch.DSYMCommand(env), fetch.DebugCommand(env, lookup))
	root.AddCommand(shortcut(cluster.Command(env), "status"))
	addDataDirFlags(root)
	return root
}

// flagError suggests the node command if one of its flags is given without a command. In `docker run`, any argument replaces the
// image's default command.
func flagError(cmd *cobra.Command, err error) error {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if ok && !cmd.HasParent() && cmd.Flags().NArg() == 0 && newNodeCommand().Flags().Lookup(unknown.GetSpecifiedName()) != nil {
		return errmsg.New(ops.ErrUsage, remedy.Say("did you mean `symkeep node --%s`?", unknown.GetSpecifiedName()), "%w: no command was given", err)
	}
	return ops.FlagError(cmd, err)
}

// shortcut returns a subcommand of a group, for use without the name of the group.
func shortcut(group *cobra.Command, name string) *cobra.Command {
	c, _, _ := group.Find([]string{name})
	c.Short = "shortcut for `symkeep " + c.CommandPath() + "`"
	c.Example = strings.ReplaceAll(c.Example, c.CommandPath(), name)
	return c
}

func currentUser() string {
	i := push.ClientInfo(ci.Job{})
	if i.User == "" || i.Host == "" {
		return i.User
	}
	return i.User + "@" + i.Host
}

// isSilent reports whether everything about err was said already.
func isSilent(err error) bool {
	var e *ops.ExitError
	return errors.As(err, &e) && e.Err == nil
}
