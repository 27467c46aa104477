package render

import (
	"slices"
	"strings"
)

// MaxAcceptedFiles is the most files that a suggested `release accept` command names.
const MaxAcceptedFiles = 100

const (
	acceptCommand  = "symkeep release accept "
	acceptTemplate = acceptCommand + "PRODUCT FILE" // part of the advice of some findings
)

// AcceptCommand returns the command that accepts the gaps of files in all versions of a product.
func AcceptCommand(product string, files ...string) string {
	return acceptCommand + AcceptArguments(product, files...)
}

// AcceptArguments returns the quoted arguments of AcceptCommand.
func AcceptArguments(product string, files ...string) string {
	args := append([]string{product}, files...)
	if slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-") }) {
		args = append([]string{"--"}, args...)
	}
	return CommandLine(args...)
}

// FillAcceptCommand puts a product and a file into the `release accept` command in a finding's advice, if it has one.
func FillAcceptCommand(advice, product, file string) string {
	return strings.Replace(advice, acceptTemplate, AcceptCommand(product, file), 1)
}

// extendAcceptCommand adds files to a command that FillAcceptCommand has completed.
func extendAcceptCommand(advice string, files []string) string {
	end := strings.LastIndex(advice, "`")
	if len(files) == 0 || !strings.Contains(advice, "`"+acceptCommand) || strings.Contains(advice, acceptTemplate) {
		return advice
	}
	return advice[:end] + " " + CommandLine(files...) + advice[end:]
}
