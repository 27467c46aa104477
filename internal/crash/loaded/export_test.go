package loaded

import "symkeep/internal/symfile/minidump"

// ModuleKeys returns "role query" of each key of a dump's modules, and the problems of
// modules without any.
func ModuleKeys(d *minidump.Dump) (keys, problems []string) {
	for _, m := range MinidumpModules(d) {
		for _, k := range m.Keys {
			keys = append(keys, string(k.Role)+" "+k.Key.Query())
		}
		if m.Problem != "" {
			problems = append(problems, m.Problem)
		}
	}
	return keys, problems
}

// AppleKeys returns the queries for the images in a crash report.
func AppleKeys(text string) (queries []string) {
	for _, m := range AppleModules(AppleImages(text)) {
		for _, k := range m.Keys {
			queries = append(queries, k.Key.Query())
		}
	}
	return queries
}
