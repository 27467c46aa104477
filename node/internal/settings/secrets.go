package settings

import (
	"net/url"
	"slices"
	"strings"

	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/notify"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/lazyre"
)

// Nodes read secrets from their own files, and the settings only name them. The exception is a webhook URL that was stored with its
// secret in it.

// hiddenPath stands for the path of a stored webhook URL that the file must not reveal.
const hiddenPath = "{hidden}"

// plainPath matches paths such as /api/v2/build-hooks, whose elements are too short and too regular to be generated secrets.
var plainPath = lazyre.New(`^(/` + plainWord + `([-_.]` + plainWord + `){0,2})*/?$`)

const plainWord = `([a-z]{1,8}\d{0,3}|\d{1,4})`

// withoutSecrets hides the webhook URLs that may contain a secret, and the tokens in the URLs of upstreams.
func (f file) withoutSecrets() file {
	if f.Notifications != nil {
		f.Notifications = new(convert(*f.Notifications, func(e notifyEntry) notifyEntry {
			e.Webhook = shownWebhook(e.Webhook)
			return e
		}))
	}
	if f.Upstreams != nil {
		f.Upstreams = new(convert(*f.Upstreams, func(e upstreamEntry) upstreamEntry {
			if catalog.Upstream(e).HasTokenInURL() {
				e.URL = access.Redact(e.URL)
			}
			return e
		}))
	}
	return f
}

// shownWebhook replaces the path and the query of a URL with hiddenPath, unless they are plain words or refer to a named secret.
func shownWebhook(address string) string {
	if address == "" || strings.Contains(address, notify.SecretInURL) {
		return address
	}
	if u, err := url.Parse(address); err == nil && u.RawQuery == "" && plainPath().MatchString(u.Path) {
		return address
	}
	return origin(address) + "/" + hiddenPath
}

// storedWebhook returns the URL that an entry with hiddenPath stands for. It never combines the stored path with another host.
func storedWebhook(e notifyEntry, stored []catalog.NotifyRule) (string, error) {
	for _, r := range stored {
		if r.Name == e.Name && shownWebhook(r.Webhook()) == e.Webhook {
			return r.Webhook(), nil
		}
	}
	return "", errmsg.New(nil, remedy.Say("write the URL with %s in place of its secret part, add the secret to each node's --notify-secrets file, and name it with the key secret", notify.SecretInURL),
		"%s stands for a stored URL, but the cluster has no rule %.64q with such a URL at this host", hiddenPath, e.Name)
}

// origin returns the scheme, host and port of a URL.
func origin(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	return strings.ToLower(u.Scheme + "://" + u.Host)
}

// A secretUse says where the nodes send a named secret.
type secretUse struct{ name, address string }

func notifySecretUse(r catalog.NotifyRule) secretUse {
	return secretUse{r.Secret, origin(r.Webhook() + r.API)} // a rule has only one of them
}

func upstreamSecretUses(u catalog.Upstream) []secretUse {
	address := origin(u.URL)
	if u.Proxy != "" {
		address += " through " + origin(u.Proxy)
	}
	return []secretUse{{u.Secret, address}, {u.ProxySecret, origin(u.Proxy)}}
}

// check returns an error if a secret that is in use would go to a new address. Otherwise anyone who can edit the file could get it
// from a pipeline. command is the one that can make the change.
func (use secretUse) check(old []secretUse, command string) error {
	isInUse := use.name != "" && slices.ContainsFunc(old, func(o secretUse) bool { return o.name == use.name })
	if !isInUse || slices.Contains(old, use) {
		return nil
	}
	return errmsg.New(nil, remedy.Say("name another secret, or make this change with `%s`", command),
		"the secret %q is in use for another address, and a settings file never sends it to a new one (%s)", use.name, use.address)
}
