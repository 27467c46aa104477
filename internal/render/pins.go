package render

import (
	"fmt"
	"strings"

	"symkeep/internal/api"
)

// Inheritance says how much the inherited records of a version keep, and how to withdraw them.
func Inheritance(i api.Inheritance, product, version string) string {
	return fmt.Sprintf("Records inherited from checks before the pin keep %s in %s (%s). If the release ships none of them, run "+
		"`symkeep release dependencies %s --withdraw-inherited`.",
		Count(i.Files, "binary"), Count(i.Packages, "other package"), Size(i.Bytes), CommandLine(product, version))
}

// InvalidPinTags says that retention is paused because of some tag patterns. CorrectPinTags is the remedy.
func InvalidPinTags(patterns []string) string {
	var short []string
	for _, pattern := range patterns {
		short = append(short, "`"+Short(CleanLine(pattern), 60)+"`")
	}
	return "retention is paused, because no Git tag can match " + FirstOf(short, 3) + ", so releases may not be pinned"
}

// CorrectPinTags is the remedy for InvalidPinTags.
const CorrectPinTags = "run `symkeep retention set --pin-tags PATTERNS`, with `*` as the only wildcard"

// InactiveExclusions returns the warning about exclusions that were saved below feature level 21. list has all stored entries.
func InactiveExclusions(inactive, list []string) string {
	return fmt.Sprintf("%s excludes no tags, because it was saved before feature level 21; once the cluster uses that level, run `%s`",
		FirstOf(inactive, 3), pinTagsCommand(list))
}

func pinTagsCommand(list []string) string {
	if len(list) == 0 {
		return "symkeep retention set"
	}
	return "symkeep retention set --pin-tags " + CommandLine(strings.Join(list, ", "))
}

// KeptNotice joins the results of KeptFromRules.
func KeptNotice(kept api.KeptPackages) string {
	found, do := KeptFromRules(kept)
	return found + ": " + do
}

// KeptFromRules says what keeps packages from the retention rules, and which commands free them.
func KeptFromRules(kept api.KeptPackages) (found, do string) {
	var causes, remedies []string
	rest := kept.Packages
	for _, c := range kept.Causes {
		cause, remedy := describeKeptCause(c)
		if c.Packages < kept.Packages {
			cause = Number(c.Packages) + " " + cause
		}
		causes, remedies = append(causes, cause), append(remedies, remedy)
		rest -= c.Packages
	}
	if rest > 0 {
		causes = append(causes, "and "+Number(rest)+" for other reasons")
	}
	found = fmt.Sprintf("the retention rules cannot delete %s (%s), kept %s", Count(kept.Packages, "package"), Size(kept.Bytes), strings.Join(causes, ", "))
	return found, strings.Join(remedies, "; ")
}

func describeKeptCause(c api.KeptCause) (cause, remedy string) {
	const dryRun = "which does a dry run until you add --yes"
	name, version := c.Product+" "+c.Version, CommandLine(c.Product, c.Version)
	example := ""
	if c.Tag != "" {
		example = " such as " + Short(c.Tag, 60)
	}
	switch c.Kind {
	case api.KeptByNightlyTags:
		return "by tags" + example,
			fmt.Sprintf("if these tags mark no releases, run `%s --unpin-other-tags`, %s", pinTagsCommand(c.PinTags), dryRun)
	case api.KeptByOtherTags:
		list := append([]string{"PATTERNS"}, c.PinTags...)
		return "by tags" + example + " that do not match v*",
			fmt.Sprintf("list the tags of your releases and unpin the rest with `%s --unpin-other-tags`, %s", pinTagsCommand(list), dryRun)
	case api.KeptByUnrelatedTags:
		return "by release tags" + example + " on development builds of " + c.Product,
			fmt.Sprintf("if you have shipped none of these builds, run `symkeep package unpin --product %s --version %s`", CommandLine(c.Product), CommandLine(c.Version))
	case api.KeptByInheritedChecks:
		return "by the checks that " + name + " inherited from before its pin",
			fmt.Sprintf("if %s ships none of their files, run `symkeep release dependencies %s --withdraw-inherited`", name, version)
	case api.KeptByShippedFiles:
		command := "symkeep release dependencies " + version
		for _, file := range c.Files {
			command += " --withdraw " + CommandLine(file)
		}
		return "as recorded dependencies of " + name,
			fmt.Sprintf("if %s does not ship their files, run `%s`, and otherwise pin them", name, command)
	}
	return "as dependencies of " + name + ", which lacks " + FirstOf(c.Files, 3),
		fmt.Sprintf("always push binaries together with their debug files, starting with `symkeep push --product %s --version %s PATH`",
			CommandLine(c.Product), CommandLine(c.Version))
}
