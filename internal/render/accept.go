package render

import (
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/render/remedy"
)

// MaxAcceptedFiles is the most files that a suggested `release accept` command names.
const MaxAcceptedFiles = 100

// AcceptArguments returns the quoted arguments of the `release accept` command for files in all versions of a product.
func AcceptArguments(product string, files ...string) string {
	args := append([]string{product}, files...)
	if slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-") }) {
		args = append([]string{"--"}, args...)
	}
	return CommandLine(args...)
}

// FindingAdvice returns the advice of a finding as a sentence.
func FindingAdvice(p catalog.MessageParts) remedy.Remedy {
	switch {
	case p.Advice == "":
		return remedy.Remedy{}
	case p.Accept == "":
		return remedy.Say("%s.", p.Advice)
	}
	return remedy.Say("%s; %s and push again.", p.Advice, remedy.AcceptBinary.With(p.Accept))
}
