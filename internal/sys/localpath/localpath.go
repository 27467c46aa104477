// Package localpath resolves links in the paths of files, and tells URLs from paths. The operating system would treat s3://bucket as
// a path in the folder "s3:".
package localpath

import (
	"fmt"
	"strings"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/lazyre"
)

var urlScheme = lazyre.New(`^\s*[A-Za-z][A-Za-z0-9+.-]+://`) // one letter is a drive of Windows

// IsURL reports whether s begins with a scheme and two slashes.
func IsURL(s string) bool { return urlScheme().MatchString(s) }

// Check returns an error if a value of the named setting is a URL. The error shows only the scheme, because a URL may contain a
// secret.
func Check(name string, values ...string) error {
	for _, v := range values {
		switch scheme := strings.ToLower(strings.TrimSpace(urlScheme().FindString(v))); scheme {
		case "":
		case "s3://", "azure://":
			return errmsg.New(nil, remedy.Say("to use a bucket, see `symkeep bucket set`, `symkeep bucket compare --all` and `symkeep backup restore URL`"),
				"%s is a URL (%s...), but must be a local path", name, scheme)
		default:
			return fmt.Errorf("%s is a URL (%s...), but must be a local path", name, scheme)
		}
	}
	return nil
}
