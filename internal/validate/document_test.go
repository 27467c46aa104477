package validate_test

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/validate"
)

var update = flag.Bool("update", false, "rewrite generated files")

const document = "../../docs/findings.md"

const documentHead = `# Findings

Generated: ` + "`go test ./internal/validate -run TestDocument -update`" + `.

One error makes the verdict of a package ` + "`failed`" + `. Warnings and infos do not. ` + "`symkeep findings CODE`" + ` explains a code on the command line. The codes are
stable, so scripts and policies may depend on them.

A file without an id or without content is not served, and gets a warning such as ELF-NOID. If no other file of the package can be served either, the
warning becomes an error, which no policy can allow.

## Causes

A finding is a consequence if another finding about the same program or its debug file explains it. For example, a PDB that is cut off leaves its
program without lines. Logs, pages, notifications and annotations name consequences below their cause, and give only the remedy for the cause. A
cause appears as an error if one of its consequences is an error. JSON and the counts of errors and warnings include every finding.

## Policies

A policy changes the severity of a code: ` + "`--allow CODE` turns errors into warnings, `--deny CODE`" + ` turns warnings and infos into errors. The first of these
that names the code decides:

1. ` + "`symkeep cluster policy set --deny`" + `
2. ` + "`--allow` and `--deny` of `symkeep push`" + `
3. ` + "`symkeep cluster policy set --allow`" + `
4. the table below, from which a check may deviate in mild or severe cases

An error marked with * cannot be allowed, because no debugger could be served such a file. The same holds for every error of a file that has no key.
`

// rendered is the page about findings.
func rendered() string {
	b := &strings.Builder{}
	b.WriteString(documentHead)
	format := ""
	for _, c := range validate.Checks() {
		if c.Format != format {
			format = c.Format
			fmt.Fprintf(b, "\n## %s\n\n| code | severity | what is wrong | what to do |\n| --- | --- | --- | --- |\n",
				strings.ToUpper(format[:1])+format[1:])
		}
		severity := string(c.Severity)
		if c.Fixed != "" {
			severity += " *"
		}
		fmt.Fprintf(b, "| %s | %s | %s | %s |\n", c.Code, severity, cell(c.Summary), cell(c.Advice))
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
