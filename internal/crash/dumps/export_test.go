package dumps

import "symkeep/internal/symfile/minidump"

// ModuleKeys returns "role query" of each key of a dump's modules, and the problems of
// modules without any.
func ModuleKeys(d *minidump.Dump) (keys, problems []string) {
	for _, m := range minidumpModules(d) {
		for _, k := range m.keys {
			keys = append(keys, string(k.role)+" "+k.key.Query())
		}
		if m.problem != "" {
			problems = append(problems, m.problem)
		}
	}
	return keys, problems
}

// QueriesOf returns the keys in a line of a log.
var QueriesOf = queriesOf

// AppleKeys returns the queries for the images in a crash report.
func AppleKeys(text string) (queries []string) {
	for _, m := range appleModules(appleImages(text)) {
		for _, k := range m.keys {
			queries = append(queries, k.key.Query())
		}
	}
	return queries
}

// IsVendorPath is isVendorPath.
var IsVendorPath = isVendorPath
