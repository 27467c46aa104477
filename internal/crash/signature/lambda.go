package signature

import (
	"slices"
	"strconv"
	"strings"

	"symkeep/internal/sys/lazyre"
)

var (
	// lambdaNumber has a group for each way to count the lambdas of a function: from 1, from 0, and from 0 for the second one.
	lambdaNumber = lazyre.New(`(?:\)#|<lambda_)(\d{1,4})[}>]|\$_(\d{1,4})|'lambda(\d{0,4})'`)
	// storedCall matches the functions through which std::function calls its target.
	storedCall = lazyre.New(`_Function_handler|::__function::|_Func_impl`)
)

// numberedName returns the name of the first call. From the second lambda of a function on, the name has a number, if the lambda is
// called through a pointer. Other lambdas may be inlined into their function, and gcc then records no number.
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
		if n := numberIn(name); n == 1 {
			break
		} else if n > 1 {
			return parent + "::lambda#" + strconv.Itoa(n) + "::operator()"
		}
	}
	return first.name
}

// numberIn returns the number of the last lambda in a name, from 1 on. It returns 0 if the name has none.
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
