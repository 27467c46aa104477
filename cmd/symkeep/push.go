package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/ops"
)

const excludeHelp = "PATH may be a pattern in quotes, which means the same on every system: 'build/**/*.pdb' matches\n" +
	"every PDB below build, at any depth.\n\n" +
	"--exclude skips files and folders, and symbolic links to them. A GLOB without a slash, such as\n" +
	"'*.7z', matches names at any depth. A GLOB with a slash, such as test/data or 'lib/**/tmp',\n" +
	"matches paths below the given folder. A slash at the end matches only folders. If a PATH is a\n" +
	"file, GLOB is compared with its name. For files in an archive, it is compared with ARCHIVE/PATH.\n" +
	"A GLOB that is absolute, or begins with ./ or ../, also matches the path on this machine."

const requireHelp = "--require lines fails the package if a program or library has no line information, neither in\n" +
	"this package nor in an earlier one."

func excludeFlag(f *pflag.FlagSet, globs *[]string) {
	f.StringArrayVar(globs, "exclude", nil, "`GLOB` of files and folders to skip, such as '*.7z'; may be repeated")
}

func newPushCommand(env ops.Env, lookup func(string) (string, bool)) *cobra.Command {
	cfg := agent.DefaultConfig()
	var servers ops.Servers
	var labels labelFlags
	var policy ops.PolicyFlags
	var sources sourceFlags
	out := newOutput(lookup)
	c := &cobra.Command{
		Use:     "push [--server URL[,URL]] --product P --version V PATH...",
		Aliases: []string{"upload"},
		Short:   "upload the symbols of a build, and wait for the verdict",
		Long: "Scans files and folders, and uploads them as one package. Files that the cluster already has\n" +
			"are not sent. Then the command waits until the package is validated and every node serves it.\n\n" +
			"Exit status 3 means that the package failed validation, 4 that a retry may help. If you\n" +
			"interrupt a push, it exits with 1. Run the same command again to send only what is missing.\n\n" +
			"--allow turns errors with a code into warnings, --deny turns warnings into errors. The policy\n" +
			"of the cluster may deny a code that a push allows. `symkeep findings` lists the codes.\n\n" +
			"During the upload, the command checks new files on this machine and prints errors. The push\n" +
			"continues, so that the failed package is recorded and people are notified. With --fail-fast,\n" +
			"it checks all files first, and stops if it finds errors.\n\n" +
			"In a job of GitHub Actions, GitLab CI, Azure Pipelines, Jenkins, TeamCity or Buildkite, the\n" +
			"package gets the labels branch, tag, commit and pr, as far as they are known there. --branch,\n" +
			"--tag and --label take precedence. GitHub Actions and Azure Pipelines get findings as annotations.\n\n" +
			"If neither a flag nor the CI system provides a tag, the Git tag of HEAD is used, except for pull\n" +
			"requests and the system product. By default, v* tags pin the package. --label tag= turns this off.\n\n" +
			requireHelp + "\n\n" + excludeHelp + "\n\n" + sourcesHelp + "\n\n" + sourceIndexHelp,
		Example: "  symkeep push --server https://symbols:8480 --product app --version 1.2.3 build/\n" +
			"  symkeep push --server https://symbols:8480 --product app --version 1.2.3 --require lines build/\n" +
			"  symkeep push --server https://a:8480,https://b:8480 --product app --version 1.2.3 --branch main --json build/bin app.pdb\n" +
			"  symkeep push --server https://symbols:8480 --product app --version 1.2.3 --allow ELF-DWO --deny PDB-NOLINES,PDB-STRIPPED build/\n" +
			"  symkeep push --server https://symbols:8480 --product app --version 1.2.3 --exclude '*.7z' --exclude test/data build/\n" +
			"  symkeep push --server https://symbols:8480 --product app --version 1.2.3 --sources --source-root /usr/src/app-1.2.3=$PWD build/",
		Args: ops.Args(1, -1, "one or more PATHs"),
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg.Paths, cfg.SkipIgnored = args, !out.json
			var err error
			if cfg.Labels, err = labels.parse(); err != nil {
				return err
			}
			job := ciJob(lookup)
			job.FindHead(cmd.Context(), getenv(lookup))
			job.FindAuthor(cmd.Context())
			addJobLabels(cfg.Labels, job)
			if cfg.Policy, err = policy.Policy(); err != nil {
				return err
			}
			list, err := servers.PushServers()
			if err != nil {
				return err
			}
			if sources.index == firstServer && slices.ContainsFunc(args, func(a string) bool { return strings.Contains(a, "://") }) {
				return ops.Usage("a PATH is a URL: write --source-index=URL, with =")
			}
			if cfg.Sources, err = sources.parse(list); err != nil {
				return err
			}
			addGitTag(cmd.Context(), &cfg, &servers, lookup)
			return out.show(env, func(r agent.Reporter) (api.Result, error) {
				if sources.indexesServer() && strings.HasPrefix(cfg.Sources.Index, "https:") {
					if cfg.Sources.Index, err = indexAddress(cmd.Context(), &servers, cfg.Sources.Index, out.notes(env)); err != nil {
						return api.Result{}, err
					}
				}
				return agent.Push(withCheckout(cmd.Context(), job, cfg.Labels), cfg, list, r)
			})
		},
	}
	f := c.Flags()
	servers.Add(f)
	f.StringVar(&cfg.Product, "product", "", "`PRODUCT` that was built (required)")
	f.StringVar(&cfg.Version, "version", "", "`VERSION` of the product (required)")
	labels.add(f)
	f.StringVar(&cfg.Comment, "comment", "", "`TEXT` to store with the package")
	excludeFlag(f, &cfg.Exclude)
	policy.Add(f)
	policy.AddRequire(f)
	sources.add(f)
	sources.addIndex(f)
	out.add(f)
	f.BoolVar(&cfg.NoWait, "no-wait", false, "return when the cluster has all files, and do not wait for the verdict")
	f.BoolVar(&cfg.FailFast, "fail-fast", false, "send nothing if a check on this machine finds errors; exit status 3")
	f.DurationVar(&cfg.Timeout, "timeout", cfg.Timeout, "give up after this time without progress")
	f.IntVar(&cfg.Uploads, "uploads", cfg.Uploads, "large files sent at the same time; small files and long round trips get up to eight times as many requests")
	f.BoolVar(&cfg.Raw, "raw", false, "send uncompressed files, which the nodes then compress")
	f.IntVar(&cfg.Workers, "workers", cfg.Workers, "files read at the same time; 0 for four per CPU, at most 16")
	return c
}

func newCheckCommand(env ops.Env, lookup func(string) (string, bool)) *cobra.Command {
	var cfg agent.Config
	out := newOutput(lookup)
	var policy ops.PolicyFlags
	var sources sourceFlags
	c := &cobra.Command{
		Use:   "check PATH...",
		Short: "validate files on this machine, without a push",
		Long: "Scans files and folders, and validates them on this machine with the checks of the cluster.\n" +
			"Exit status 3 means that a push would fail.\n\n" +
			"The command does not know the policy of the cluster. `symkeep cluster policy show` lists the\n" +
			"codes to pass with --deny and --allow.\n\n" + requireHelp +
			" This\ncommand only looks at the given files.\n\n" + excludeHelp,
		Example: "  symkeep check build/\n  symkeep check --require lines build/\n  symkeep check --json build/bin app.pdb\n  symkeep check --deny PDB-NOLINES build/\n  symkeep check --sources build/",
		Args:    ops.Args(1, -1, "one or more PATHs"),
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg.Paths, cfg.SkipIgnored = args, !out.json
			var err error
			if cfg.Policy, err = policy.Policy(); err != nil {
				return err
			}
			if cfg.Sources, err = sources.parse(nil); err != nil {
				return err
			}
			return out.show(env, func(r agent.Reporter) (api.Result, error) { return agent.Check(cmd.Context(), cfg, r) })
		},
	}
	excludeFlag(c.Flags(), &cfg.Exclude)
	policy.Add(c.Flags())
	policy.AddRequire(c.Flags())
	sources.add(c.Flags())
	out.add(c.Flags())
	c.Flags().IntVar(&cfg.Workers, "workers", 0, "files read at the same time; 0 for four per CPU, at most 16")
	return c
}
