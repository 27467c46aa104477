// Package push holds the commands push and check: their flags, the labels that they take from the CI job and from Git, and their
// output. Package agent does the work.
package push

import (
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/api/pushinfo"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/ops"
)

const excludeHelp = "PATH can be a quoted glob pattern, which works the same way on every platform. For example,\n" +
	"'build/**/*.pdb' matches every PDB under build.\n\n" +
	"Use --exclude to skip files and directories, including symbolic links to them. A pattern without\n" +
	"a slash, such as '*.7z', matches names at any depth. A pattern with a slash, such as test/data or\n" +
	"'lib/**/tmp', matches paths relative to the directory being scanned. A trailing slash matches\n" +
	"only directories. Files passed directly are matched by name, and files inside an archive as\n" +
	"ARCHIVE/PATH. Absolute patterns, and those starting with ./ or ../, also match the local path."

const requireHelp = "Validation fails if none of the binaries has line information, in this package or an earlier one.\n" +
	"Pass --allow GEN-NOLINES to push them anyway, or --require lines to demand it for each binary.\n" +
	"Runtime libraries are exempt, and so are binaries accepted with `symkeep release accept`."

func excludeFlag(f *pflag.FlagSet, globs *[]string) {
	f.StringArrayVar(globs, "exclude", nil, "skip files and directories that match `GLOB`, such as '*.7z'; may be repeated")
}

// Command returns `symkeep push`. lookup reads the environment.
func Command(env ops.Env, lookup func(string) (string, bool)) *cobra.Command {
	cfg := agent.DefaultConfig()
	var servers ops.Servers
	var labels labelFlags
	var policy ops.PolicyFlags
	var sources sourceFlags
	out := newOutput(lookup)
	c := &cobra.Command{
		Use:     "push [--server URL[,URL]] --product P --version V PATH...",
		Aliases: []string{"upload"},
		Short:   "upload a build's debug symbols and wait for validation",
		Long: "Upload the debug symbols and binaries from a build so that debuggers can find them. The files are\n" +
			"stored as one package, and content that the cluster already has is not uploaded again. The\n" +
			"command waits until the package has been validated and is available from every node.\n\n" +
			"The exit status is 3 if validation fails, 4 for a temporary failure and 1 if the push is\n" +
			"interrupted. Run the same command again to resume an unfinished upload.\n\n" +
			"Each validation finding has a code, listed by `symkeep findings`. Use --allow to treat an error\n" +
			"as a warning, and --deny to treat a warning as an error. You cannot allow a code that the\n" +
			"cluster's policy denies.\n\n" +
			"New files are also checked locally during a long upload. If there are errors, the push still\n" +
			"continues so that the cluster can record the failure and send notifications. Use --fail-fast to\n" +
			"check everything first and upload nothing if there are errors.\n\n" +
			"In GitHub Actions, GitLab CI, Azure Pipelines, Jenkins, TeamCity and Buildkite, the branch, tag,\n" +
			"commit and pr labels are detected automatically. You can override them with --branch, --tag and\n" +
			"--label. In GitHub Actions and Azure Pipelines, findings also appear as annotations.\n\n" +
			"The package records all Git tags of HEAD, except for pull requests and the system product. By\n" +
			"default, any tag pins the package, which protects it from deletion. --tag replaces all these\n" +
			"tags, and --label tag= pushes without any.\n\n" +
			requireHelp + "\n\n" + excludeHelp + "\n\n" + sourcesHelp + "\n\n" + sourceIndexHelp,
		Example: "  symkeep push --server https://symbols.example.org --product app --version 1.2.3 build/\n" +
			"  symkeep push --product app --version 1.2.3 --require lines build/\n" +
			"  symkeep push --product app --version 1.2.3 --branch main --json build/bin app.pdb\n" +
			"  symkeep push --product app --version 1.2.3 --allow ELF-DWO --deny PDB-NOLINES,PDB-STRIPPED build/\n" +
			"  symkeep push --product app --version 1.2.3 --exclude '*.7z' --exclude test/data build/\n" +
			"  symkeep push --product app --version 1.2.3 --sources --source-root /usr/src/app-1.2.3=$PWD build/",
		Args: ops.Args(1, -1, "one or more PATHs"),
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg.Paths, cfg.SkipIgnored = args, !out.json
			var err error
			if cfg.Labels, err = labels.parse(); err != nil {
				return err
			}
			pending := pushinfo.Push{Labels: maps.Clone(cfg.Labels), Product: cfg.Product, Version: cfg.Version, Servers: &servers, Stderr: out.guard(env).Stderr}
			job := CIJob(lookup)
			job.FindHead(cmd.Context(), ops.Getenv(lookup))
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
				return errmsg.New(ops.ErrUsage, remedy.Say("write --source-index=URL, with an equals sign"), "a URL was given as a PATH")
			}
			if cfg.Sources, err = sources.parse(list); err != nil {
				return err
			}
			cfg.Tags = addGitTag(cmd.Context(), cfg.Labels, pending, lookup)
			out.product, out.version = cfg.Product, cfg.Version
			return out.show(env, func(r agent.Reporter) (api.Result, error) {
				if sources.indexesServer() {
					if cfg.Sources.Index, err = indexAddress(cmd.Context(), &servers, cfg.Sources.Index, out.notes(env)); err != nil {
						return api.Result{}, err
					}
				}
				return agent.Push(withCheckout(cmd.Context(), job, cfg.Product, cfg.Labels, lookup), cfg, list, r)
			})
		},
	}
	f := c.Flags()
	servers.Add(f)
	f.StringVar(&cfg.Product, "product", "", "name of the `PRODUCT` that was built (required)")
	f.StringVar(&cfg.Version, "version", "", "product `VERSION`, such as 1.2.3 (required)")
	labels.add(f)
	f.StringVar(&cfg.Comment, "comment", "", "attach `TEXT` to the package as a comment")
	excludeFlag(f, &cfg.Exclude)
	policy.Add(f)
	policy.AddRequire(f)
	sources.add(f)
	sources.addIndex(f)
	out.add(f)
	f.BoolVar(&cfg.NoWait, "no-wait", false, "exit after the upload without waiting for validation")
	f.BoolVar(&cfg.FailFast, "fail-fast", false, "validate locally first, and exit with status 3 without uploading if there are errors")
	f.DurationVar(&cfg.Timeout, "timeout", cfg.Timeout, "give up if there is no progress for this long")
	f.IntVar(&cfg.Uploads, "uploads", cfg.Uploads, "number of large files to upload in parallel; small files and high-latency connections use up to eight times as many requests")
	f.BoolVar(&cfg.Raw, "raw", false, "upload files uncompressed and let the server compress them")
	f.IntVar(&cfg.Workers, "workers", cfg.Workers, "number of files to read in parallel (default: four per CPU, up to 16)")
	return c
}

// CheckCommand returns `symkeep check`. lookup reads the environment.
func CheckCommand(env ops.Env, lookup func(string) (string, bool)) *cobra.Command {
	var cfg agent.Config
	out := newOutput(lookup)
	var policy ops.PolicyFlags
	var sources sourceFlags
	c := &cobra.Command{
		Use:   "check PATH...",
		Short: "validate debug symbols locally without uploading them",
		Long: "Find problems in debug symbols and binaries before you push them. The command runs the cluster's\n" +
			"validation checks locally and does not need a server. The exit status is 3 if validation fails.\n\n" +
			"The cluster's policy is not applied. To reproduce it, pass the codes from\n" +
			"`symkeep cluster policy show` to --allow and --deny.\n\n" +
			"The check fails if none of the binaries has line information, or with --require lines, if one has\n" +
			"none. Unlike push, it considers only the files that you pass, not earlier packages or accepted gaps.\n\n" + excludeHelp,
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
	c.Flags().IntVar(&cfg.Workers, "workers", 0, "number of files to read in parallel (default: four per CPU, up to 16)")
	return c
}
