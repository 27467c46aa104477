package texts

import "strings"

// Servers replace the name of their process by a title, and glibc prints the title in place of the path of the program.

var (
	//	/usr/bin/redis-server *:6379 [cluster]
	//	redis-server unixsocket:/run/redis.sock
	titleWithAddress = newForm(":", `^(.*?[\pL\pN])(?: (?:\*|[\d.]{7,15}|\[?[\da-f]*:[\da-f:]*\]?):\d{1,5}| unixsocket:\S+)(?: \[\w+\])? ?$`)
	//	postgres: shop orders [local] SELECT
	//	nginx: master process /usr/sbin/nginx -g daemon on;
	titleWithRole = newForm(": ", `^((?:/\S*/)?[\w.+-]+): [^./\s]`)
	// bareLibrary matches a frame of a library that has no prefix.
	bareLibrary = newForm(".so", `^/\S+\.so[.\d]*\(`)
)

// cutTitle returns the start of a frame up to the end of the program's path, and whether a title has followed. The prefix of a log
// may look like a title with a role, so that form counts only in a text whose frames have no prefixes.
func (t *glibcReader) cutTitle(start string) (_ string, found bool) {
	if m := titleWithAddress.match(start); m != nil {
		return m[1], true
	}
	if m := titleWithRole.match(start); m != nil && t.unprefixed && !strings.Contains(start, ".so") {
		return m[1], true
	}
	return start, false
}

// cutPath splits the start of a frame into its prefix and the path of its module.
func (t *glibcReader) cutPath(start string) (prefix, path string) {
	start, _ = t.cutTitle(start)
	path = lastPath(start)
	return strings.TrimSuffix(start, path), path
}

// endsWithPath reports whether the start of a frame ends as a path or a title does. Only a title may end with a blank.
func (t *glibcReader) endsWithPath(start string) bool {
	_, isTitle := t.cutTitle(start)
	return isTitle || !strings.HasSuffix(start, " ")
}
