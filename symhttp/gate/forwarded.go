package gate

import (
	"slices"
	"strings"

	"github.com/valyala/fasthttp"
)

// reachedProxyInClear reports whether a proxy says that it received a request over plain HTTP, and not from its own machine. The sender
// needs no trust, because the claim only takes rights away.
func reachedProxyInClear(h *fasthttp.RequestHeader) bool {
	schemes := listElements(h, "X-Forwarded-Proto")
	clients := listElements(h, "X-Forwarded-For")
	for _, element := range listElements(h, "Forwarded") { // RFC 7239 section 4
		for pair := range strings.SplitSeq(element, ";") {
			name, value, _ := strings.Cut(strings.TrimSpace(pair), "=")
			switch value = strings.Trim(value, `"`); strings.ToLower(name) {
			case "proto":
				schemes = append(schemes, value)
			case "for":
				clients = append(clients, value)
			}
		}
	}
	isPlain := slices.ContainsFunc(schemes, func(scheme string) bool { return strings.EqualFold(scheme, "http") })
	return isPlain && (len(clients) == 0 || slices.ContainsFunc(clients, isRemoteHop))
}

func isRemoteHop(hop string) bool {
	addr, _ := parseHop(hop)
	return !addr.IsLoopback()
}

// listElements returns the comma-separated elements in all lines of a header.
func listElements(h *fasthttp.RequestHeader, name string) (elements []string) {
	for _, line := range h.PeekAll(name) {
		for element := range strings.SplitSeq(string(line), ",") {
			elements = append(elements, strings.TrimSpace(element))
		}
	}
	return elements
}
