// Package debugenv points debuggers at the relay of `symkeep debug`. It derives their environment variables and their srcsrv.ini from
// the user's own, and clears the misses that elfutils has cached.
package debugenv

import (
	"runtime"
	"slices"
	"strings"

	"symkeep/internal/auth/access"
	"symkeep/internal/auth/oidc"
)

const (
	debuginfodURLs = "DEBUGINFOD_URLS"
	symbolPath     = "_NT_SYMBOL_PATH"
	sourceServer   = "SYMKEEP_SOURCES" // the variable in our source indexes

	// SourceSettingsVariable holds the path of srcsrv.ini.
	SourceSettingsVariable = "SRCSRV_INI_FILE"
)

// An Environment is a list of NAME=VALUE, as os.Environ returns it.
type Environment []string

func hasName(variable, name string) bool {
	own, _, _ := strings.Cut(variable, "=")
	return own == name || runtime.GOOS == "windows" && strings.EqualFold(own, name)
}

// Value returns the value of a variable, or "".
func (e Environment) Value(name string) (value string) {
	for _, variable := range e {
		if hasName(variable, name) {
			_, value, _ = strings.Cut(variable, "=")
		}
	}
	return value
}

func (e Environment) without(name string) Environment {
	return slices.DeleteFunc(slices.Clone(e), func(variable string) bool { return hasName(variable, name) })
}

// With returns a copy in which these variables replace those of the same names.
func (e Environment) With(variables ...string) Environment {
	for _, variable := range variables {
		name, _, _ := strings.Cut(variable, "=")
		e = append(e.without(name), variable)
	}
	return e
}

// WithoutSecrets returns a copy without the variables from which a debugger could learn a token, or bypass the relay.
func (e Environment) WithoutSecrets() Environment {
	e = e.without("SYMKEEP_TOKEN").without(oidc.VarToken).without(sourceServer)
	if server := e.Value("SYMKEEP_SERVER"); access.Redact(server) != server {
		e = e.without("SYMKEEP_SERVER")
	}
	return e
}

// HasOtherServers reports whether the user's settings contain a server that is not known to be the cluster's.
func (e Environment) HasOtherServers(own Cluster) bool {
	return len(e.otherDebuginfodURLs(own)) > 0 || slices.ContainsFunc(e.otherSymbolPaths(own), func(p string) bool { return strings.Contains(p, "://") })
}

// Settings returns the variables that make debuggers ask the relay first, and then the user's other servers.
func (e Environment) Settings(relayURL string, own Cluster) []string {
	urls := append([]string{relayURL}, e.otherDebuginfodURLs(own)...)
	paths := append([]string{e.SymbolServer(relayURL)}, e.otherSymbolPaths(own)...)
	settings := []string{
		debuginfodURLs + "=" + strings.Join(urls, " "),
		"DEBUGINFOD_RETRY_LIMIT=0", // elfutils would append a second response to a truncated one
		symbolPath + "=" + strings.Join(paths, ";"),
	}
	return append(settings, e.proxyExceptions()...)
}

// proxyExceptions keeps the relay's requests, and with them its secret, away from the user's proxy. libcurl would use it even for loopback.
func (e Environment) proxyExceptions() []string {
	hasProxy := e.Value("http_proxy")+e.Value("HTTP_PROXY")+e.Value("all_proxy")+e.Value("ALL_PROXY") != ""
	exceptions := e.Value("no_proxy")
	if exceptions == "" {
		exceptions = e.Value("NO_PROXY")
	}
	if !hasProxy || exceptions == "*" || slices.Contains(strings.Split(exceptions, ","), "127.0.0.1") {
		return nil
	}
	return []string{"no_proxy=" + strings.TrimPrefix(exceptions+",127.0.0.1", ",")}
}

func (e Environment) otherDebuginfodURLs(own Cluster) []string {
	return slices.DeleteFunc(strings.Fields(e.Value(debuginfodURLs)), own.has)
}

// SymbolServer returns the element of a Windows symbol path for the relay. It uses the user's local cache, or else the debugger's.
func (e Environment) SymbolServer(relayURL string) string {
	for element := range strings.SplitSeq(e.Value(symbolPath), ";") {
		stores := strings.Split(strings.TrimSpace(element), "*")
		isCache := len(stores) > 1 && strings.EqualFold(stores[0], "cache")
		isChain := len(stores) > 2 && strings.EqualFold(stores[0], "srv")
		if (isCache || isChain) && hasDrive(stores[1]) {
			return "srv*" + stores[1] + "*" + relayURL
		}
	}
	return "srv*" + relayURL
}

func hasDrive(path string) bool { return len(path) > 2 && path[1] == ':' }

// otherSymbolPaths returns the elements of the user's symbol path that don't lead to the cluster. An element such as srv*CACHE*URL has
// only one URL, which is its last store.
func (e Environment) otherSymbolPaths(own Cluster) (elements []string) {
	for element := range strings.SplitSeq(e.Value(symbolPath), ";") {
		if strings.TrimSpace(element) != "" && !slices.ContainsFunc(strings.Split(element, "*"), own.has) {
			elements = append(elements, element)
		}
	}
	return elements
}
