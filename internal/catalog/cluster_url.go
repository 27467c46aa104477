package catalog

import (
	"net/url"
	"strings"
)

// ParseClusterURL returns the value for Settings.URL. People often copy it from their browser, so it removes the path, query and
// fragment of a page of the web interface. A blank text returns "". Errors wrap ErrInvalid.
func ParseClusterURL(text string) (string, error) {
	text = strings.TrimSpace(text)
	if u, err := url.Parse(text); err == nil && u.Host != "" {
		if prefix, _, isPage := strings.Cut(u.Path+"/", "/ui/"); isPage {
			text = (&url.URL{Scheme: u.Scheme, User: u.User, Host: u.Host, Path: prefix}).String()
		}
	}
	if err := CheckURL(text); err != nil {
		return "", err
	}
	return strings.TrimRight(text, "/"), nil
}
