package debugenv

import (
	"net/url"
	"slices"
	"strings"
)

// A Cluster lists the URLs at which the server is known.
type Cluster []string

// has reports whether a URL from the user's settings leads to the cluster. Nodes serve HTTP and HTTPS on one port, and the URL may have
// a token in its user information or its path.
func (c Cluster) has(text string) bool {
	other, ok := parseAddress(text)
	return ok && slices.ContainsFunc(c, func(server string) bool {
		own, ok := parseAddress(server)
		rest, hasPrefix := strings.CutPrefix(other.path, own.path)
		return ok && own.host == other.host && own.port == other.port && hasPrefix && isServerRoot(rest)
	})
}

// isServerRoot reports whether a node treats a path like its root. Behind a proxy, another path may lead to another server.
func isServerRoot(path string) bool {
	first, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return path == "" || path[0] == '/' && slices.Contains([]string{"t", "symbols", "buildid", "ui", "api"}, first)
}

// An address is a URL without its scheme and credentials.
type address struct {
	host string
	port string // empty for the default port
	path string // without a slash at the end
}

func parseAddress(text string) (_ address, ok bool) {
	text = strings.TrimSpace(text)
	if !strings.Contains(text, "://") {
		text = "http://" + text // as libcurl does
	}
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" {
		return address{}, false
	}
	a := address{host: strings.ToLower(u.Hostname()), port: u.Port(), path: strings.TrimRight(u.Path, "/")}
	if a.host == "localhost" {
		a.host = "127.0.0.1"
	}
	if a.port == "80" || a.port == "443" {
		a.port = ""
	}
	return a, true
}
