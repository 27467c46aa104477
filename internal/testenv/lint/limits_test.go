package lint_test

import (
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/text/language"
	"golang.org/x/text/message"
)

// documentedLimits lists, for the first cell of a row in docs/limits.md, the constants that the row states.
var documentedLimits = map[string]string{
	"Package":                            "internal/catalog.MaxFiles internal/catalog.MaxLabels internal/catalog.MaxComment",
	"File size":                          "internal/catalog.MaxFileBytes node/internal/serve/upstream.maxFile",
	"Path, product, version or label":    "internal/catalog.MaxPath internal/catalog.MaxText internal/symid.MaxName",
	"Build ID":                           "internal/symid.MaxBuildID",
	"Per file":                           "internal/catalog.MaxFileKeys internal/validate.MaxFindings",
	"Source files":                       "internal/catalog.MaxSourceFile internal/catalog.MaxSourceFiles internal/catalog.MaxSourceBytes",
	"Embedded portable PDB":              "internal/symfile/pe.MaxEmbedded internal/files/embedded.maxUnpacked",
	"sentry-cli upload":                  "internal/api/upload.MaxChunks internal/api/upload.MaxChunkedBytes symhttp/compat/sentry.maxList",
	"Zip central directory":              "internal/files/container.zipDirectory",
	"Container images":                   "internal/files/container.maxImages internal/files/container.maxManifestSize internal/files/distro.maxText",
	"Dump uploaded to a node":            "internal/api.MaxFindFile symhttp/apiv1.MaxFileKeys node/internal/child.keysMemory",
	"Crashes page":                       "internal/webui.maxUploads internal/webui.maxRows symhttp/apiv1.maxGrouped node/internal/child.maxMembers",
	"Archive of crashes":                 "internal/crash/inputs.maxMembers",
	"Log or text crash report":           "internal/crash/texts.MaxSize internal/crash/dumps.maxStrayText",
	"Crash":                              "internal/api.MaxCrashBody internal/api.MaxCrashThreads internal/api.MaxCrashModules internal/api.MaxCrashFrames",
	"Stack trace":                        "internal/api.MaxThreadFrames internal/api.MaxCrashStack internal/crash/dumps.maxCrashingStack",
	"Source code in a crash":             "internal/api.MaxContext node/internal/crash/stacks.maxExcerpts node/internal/crash/stacks.maxExcerptBytes",
	"Builds that a log is compared with": "node/internal/crash/stacks.maxPackages node/internal/crash/stacks.maxPrograms",
	"Profiler request":                   "symhttp/profiler.maxBody symhttp/profiler.maxJobs symhttp/profiler.maxModules symhttp/profiler.maxFrames",
	"Release check":                      "internal/api.MaxShippedFiles node/internal/packages/releases.maxPackages node/internal/packages/releases.maxParts",
	"Waivers":                            "internal/catalog.MaxAcceptances internal/api.MaxIgnored",
	"Packages changed at once":           "internal/api.MaxPlanned internal/api.MaxPlannedIDs internal/webui.maxDelete internal/webui.maxRetry",
	"API request":                        "symhttp/apiv1.maxPage internal/api.MaxAudit internal/api.MaxFindQueries raftfsm.MaxIdempotencyKey",
	"Zip download":                       "internal/api.MaxZipFiles",
	"Releases with a file":               "internal/api.MaxListedReleases node/internal/serve/explain.maxCompared",
	"Search for part of a file name":     "raftfsm/schema.MaxScan",
	"Tokens":                             "raftfsm.MaxTokens internal/catalog.MaxProducts",
	"Trust rules":                        "internal/catalog.MaxJobRules internal/catalog.MaxLabels",
	"OIDC logins":                        "internal/auth/oidc.MaxToken node/internal/tokens.jobTokensMinute",
	"Retention":                          "internal/catalog.MaxRetentionRules",
	"Notification rules":                 "internal/catalog.MaxNotifyRules internal/catalog.MaxNotifyTargets internal/catalog.maxListText",
	"Upstreams":                          "internal/catalog.MaxUpstreams internal/catalog.MaxUpstreamPatterns internal/catalog.MaxPublicNames",
	"Ignored misses":                     "internal/catalog.MaxIgnoredModules internal/catalog.maxListText",
	"Archive extractions":                "node/internal/push/ingest.maxArchives",
	"Downloads from one upstream":        "internal/upstream.MaxRequests",
	"Client connections":                 "symhttp/conns.maxOpen",
}

// TestLimitsPage expects that docs/limits.md is updated together with a constant.
func TestLimitsPage(t *testing.T) {
	page, err := os.ReadFile("../../../docs/limits.md")
	if err != nil {
		t.Fatal(err)
	}
	for item, names := range documentedLimits {
		row := regexp.MustCompile(`(?m)^\| ` + regexp.QuoteMeta(item) + ` \|.*`).Find(page)
		for name := range strings.FieldsSeq(names) {
			if value := constantValue(t, name); !figure(value).Match(row) {
				t.Errorf("docs/limits.md: the row %q doesn't state %s, which is %d", item, name, value)
			}
		}
	}
}

// figure matches a number as the manual writes it, either as a count or as a size.
func figure(n int64) *regexp.Regexp {
	english := message.NewPrinter(language.English)
	forms := []string{english.Sprint(n)}
	for _, unit := range []string{"KiB", "MiB", "GiB", "TiB"} {
		if n%1024 != 0 {
			break
		}
		n /= 1024
		forms = append(forms, english.Sprintf("%d %s", n, unit))
	}
	return regexp.MustCompile(` (` + strings.Join(forms, "|") + `)[,.]? `)
}

// constantValue evaluates DIRECTORY.NAME, whose declaration may contain only literals.
func constantValue(t *testing.T, name string) int64 {
	t.Helper()
	dir := strings.TrimSuffix(name, path.Ext(name))
	for _, f := range sources(t) {
		if f.dir() != dir || f.isTest() {
			continue
		}
		for n := range ast.Preorder(f.ast) {
			spec, ok := n.(*ast.ValueSpec)
			if !ok || dir+"."+spec.Names[0].Name != name {
				continue
			}
			result, err := types.Eval(token.NewFileSet(), nil, token.NoPos, types.ExprString(spec.Values[0]))
			if err != nil {
				t.Fatalf("%s: %v", f.at(spec), err)
			}
			value, _ := constant.Int64Val(result.Value)
			return value
		}
	}
	t.Fatalf("%s is not declared", name)
	return 0
}
