package validate_test

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/validate"
)

var update = flag.Bool("update", false, "rewrite generated files")

const document = "../../docs/findings.md"

// documentHead is the introduction of the page. A raw string cannot contain backticks, so it uses ´ instead.
const documentHead = `# Findings

symkeep validates every file that you push, and reports each problem as a finding with a code such as ´PDB-TRUNC´. This page lists all the codes,
what they mean and how to fix them. You can also look up a code with ´symkeep findings CODE´. The codes are stable, so you can rely on them in
scripts and policies.

Each finding has a severity: ´error´, ´warning´ or ´info´. A single error gives the whole package the verdict ´failed´, and none of its files are
served. Warnings and informational findings do not affect the verdict.

Debuggers cannot request a file that has no ID. Such a file is reported with a warning such as ´ELF-NOID´, and is not served. If no
other file in the package can be served either, the warning becomes an error that no policy can override.

## Causes

One problem often leads to several findings. For example, a truncated PDB also leaves its executable without line information.
Reports list these consequences under their root cause, which is what you need to fix.
If any consequence is an error, the cause is shown as an error too. JSON output and the error and warning counts always include
every finding.

## Policies

Use a policy to change the severity of a code. ´--allow CODE´ turns an error into a warning, and ´--deny CODE´ turns a warning or an informational
finding into an error. If several settings mention the same code, the first one in this list takes precedence:

1. ´symkeep cluster policy set --deny´
2. The ´--allow´ and ´--deny´ flags of ´symkeep push´
3. ´symkeep cluster policy set --allow´
4. The default severity in the tables below. Some checks use a lower or higher severity for particularly mild or severe cases.

You cannot allow the errors marked with *, because no debugger could use such a file. For the same reason, you cannot allow any error in a file
that has no lookup key.
`

// firmwareAdvice matches the instructions that several codes share. The page links to the recipe instead of repeating them.
var firmwareAdvice = regexp.MustCompile(`; for firmware, first add .* will not boot`)

// rendered is the page about findings.
func rendered() string {
	b := &strings.Builder{}
	b.WriteString(strings.ReplaceAll(documentHead, "´", "`"))
	format := ""
	for _, c := range validate.Checks() {
		if c.Format != format {
			format = c.Format
			fmt.Fprintf(b, "\n## %s\n\n| Code | Severity | Problem | How to fix it |\n| --- | --- | --- | --- |\n",
				strings.ToUpper(format[:1])+format[1:])
		}
		severity := string(c.Severity)
		if c.Fixed != "" {
			severity += " *"
		}
		advice := firmwareAdvice.ReplaceAllString(c.Advice, "; for firmware, first [change the linker script](recipes.md#firmware), or the device may not boot")
		fmt.Fprintf(b, "| %s | %s | %s | %s |\n", c.Code, severity, cell(c.Summary), cell(advice))
	}
	return b.String()
}

func cell(s string) string { return strings.ReplaceAll(s, "|", `\|`) }

// The page and the table say the same.
func TestDocument(t *testing.T) {
	want := rendered()
	if *update {
		if err := os.WriteFile(document, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(document)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != want {
		t.Errorf("docs/findings.md is not what the table of codes renders: run `go test ./internal/validate -run TestDocument -update`")
	}
}

// Rows of one format stand together, and have all that the page and others show.
func TestChecks(t *testing.T) {
	ended, last := map[string]bool{}, ""
	for _, c := range validate.Checks() {
		if c.Format == "" || c.Code == "" || c.Summary == "" || c.Advice == "" && c.Severity == catalog.Error {
			t.Errorf("check %+v: a column is empty", c)
		}
		if c.Format != last {
			if ended[c.Format] {
				t.Errorf("check %s: the rows of format %q are apart", c.Code, c.Format)
			}
			ended[last], last = true, c.Format
		}
	}
}
