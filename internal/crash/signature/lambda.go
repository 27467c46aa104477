package signature

import (
	"slices"
	"strconv"
	"strings"

	"symkeep/internal/sys/lazyre"
)

var (
	// lambdaNumber has a capture group for each way of numbering a function's lambdas. The first lambda is 1 in the first group, 0 in the
	// second, and unnumbered in the third, where the next lambda is 0.
	lambdaNumber = lazyre.New(`(?:\)#|<lambda_)(\d{1,4})[}>]|\$_(\d{1,4})|'lambda(\d{0,4})'`)
	// storedCall matches the functions through which std::function calls its target.
	storedCall = lazyre.New(`_Function_handler|::__function::|_Func_impl`)
)

// numberedName returns the name of calls[0]. If that is the second or a later lambda of its function and was called indirectly, the name
// includes the lambda's number. Directly called lambdas get no number, because gcc records none when it inlines them.
func numberedName(calls []call) string {
	first := calls[0]
	parent, isLambda := strings.CutSuffix(first.name, "::lambda::operator()")
	if !isLambda {
		return first.name
	}
	next := 1 + slices.IndexFunc(calls[1:], func(c call) bool { return c.isOwn() || c.module != first.module || storedCall().MatchString(c.name) })
	if calls[next].name == parent {
		return first.name
	}
	// If the lambda was inlined, it is an argument of the template that calls it.
	for _, name := range []string{first.Function, first.frame.Function} {
		n := numberIn(name)
		if n == 1 {
			break
		}
		if n > 1 {
			return parent + "::lambda#" + strconv.Itoa(n) + "::operator()"
		}
	}
	return first.name
}

// numberIn returns the one-based number of the last lambda in a name, or 0 if the name contains no lambda number.
func numberIn(name string) int {
	all := lambdaNumber().FindAllStringSubmatch(name, -1)
	if all == nil {
		return 0
	}
	for offset, digits := range all[len(all)-1][1:] {
		if n, err := strconv.Atoi(digits); err == nil {
			return n + offset
		}
	}
	return 1
}
