package catalog

import "strings"

// The files of a container image that belong to its Linux distribution are called system files. They need no debug information, and
// they are not the product's code. The mark is a directory in the file's path, such as app.tar/(system)/usr/lib/libz.so.1, so that
// lists show it and exports keep it.
const (
	// SystemDir marks a file that the image's package database lists for a package of the distribution.
	SystemDir = "(system)"
	// GuessedSystemDir marks a library that only its place suggests to be a system file, in an image without a package database.
	GuessedSystemDir = "(system-guessed)"
)

// IsSystemFile reports whether a path inside a package has one of the two marks.
func IsSystemFile(path string) bool { return IsKnownSystemFile(path) || hasDir(path, GuessedSystemDir) }

// IsKnownSystemFile is IsSystemFile without the guesses. Only such a file's name may be sent to an upstream.
func IsKnownSystemFile(path string) bool { return hasDir(path, SystemDir) }

func hasDir(path, dir string) bool {
	return strings.HasPrefix(path, dir+"/") || strings.Contains(path, "/"+dir+"/")
}
