//go:build linux && slow

package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

var (
	notifiedCommand = regexp.MustCompile("(?m)^[ `]*(symkeep [^`\n]+)")
	notifiedLink    = regexp.MustCompile(`(?m)^https?://\S+`)
)

// TestNotificationsWorkAsWritten runs the commands and opens the links in the emails and chat messages of a secure cluster, as an
// operator who is logged in.
func TestNotificationsWorkAsWritten(t *testing.T) {
	t.Parallel()
	for _, scheme := range []string{"", "http", "https"} {
		t.Run("url="+scheme, func(t *testing.T) {
			t.Parallel()
			testNotificationsWork(t, scheme)
		})
	}
}

func testNotificationsWork(t *testing.T, scheme string) {
	var mu sync.Mutex
	var chat []string
	webhook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var m struct{ Text string }
		if err := json.NewDecoder(r.Body).Decode(&m); err != nil {
			t.Error(err)
		}
		mu.Lock()
		defer mu.Unlock()
		chat = append(chat, m.Text)
	}))
	defer webhook.Close()
	box := newMailbox(t)
	box.start(t)
	c := &cluster{t: t, dir: diskDir(t)}
	n := c.add("n1", slices.Concat([]string{"--secure"}, box.flags(), box.founder())...)
	n.start()
	w := newWorkstation(t, map[string]string{"symkeep": bin, "curl": need(t, "curl")})
	sh := func(script string, want ...string) string {
		t.Helper()
		return w.sh(t, fmt.Sprintf("export SYMKEEP_CONFIG_DIR=$PWD/config DATA=%s NODE=%s HOOK=%s\n%s", n.dir, n.http, webhook.URL, script), want...)
	}
	eventually(t, "the node starts", func() error {
		if r := symkeep(t, "token", "list", "--data-dir", n.dir); r.code != 0 {
			return errors.New(r.stderr)
		}
		return nil
	})
	sh(`cp $DATA/security/ca.crt .
symkeep token create --data-dir $DATA --role operator admin >token
symkeep login --ca ca.crt https://$NODE <token
curl -fs --cacert ca.crt -c cookies -H "Origin: https://$NODE" --data-urlencode "token=$(cat token)" https://$NODE/ui/login
symkeep notify set chat --on failed,alarm --webhook $HOOK
symkeep notify set oncall --on alarm --to oncall@corp.example`)
	if scheme != "" {
		if out := sh("symkeep cluster url set " + scheme + "://$NODE 2>&1"); strings.Contains(out, "warning") {
			t.Errorf("cluster url set printed %q, want no warning", out)
		}
		sh("curl -fs --cacert ca.crt https://$NODE/ui/connect", "*http://"+n.http)
	}

	// follow waits for the chat message and the email with a title, does what they say, and returns the email.
	follow := func(title string, minActions int) (email message) {
		t.Helper()
		var text string
		eventually(t, "messages about "+title, func() error {
			emails := box.messages(t)
			mu.Lock()
			defer mu.Unlock()
			i := slices.IndexFunc(chat, func(text string) bool { return strings.HasPrefix(text, title) })
			j := slices.IndexFunc(emails, func(m message) bool { return strings.Contains(m.Header.Get("Subject"), title) })
			if i < 0 || j < 0 {
				return fmt.Errorf("%d emails, and the chat has %q", len(emails), chat)
			}
			email = emails[j]
			text = chat[i] + "\n" + email.text
			return nil
		})
		links := notifiedLink.FindAllString(text, -1)
		if scheme != "" && len(links) != 2 {
			t.Errorf("%d links, want one in each message:\n%s", len(links), text)
		}
		for _, link := range links {
			sh("curl -s --proto =https --cacert ca.crt -b cookies -o /dev/null -w '%{http_code}' "+link, "200")
		}
		commands := notifiedCommand.FindAllStringSubmatch(text, -1)
		if len(commands)+len(links) < minActions {
			t.Errorf("want at least %d commands or links:\n%s", minActions, text)
		}
		for _, match := range commands {
			sh(match[1])
		}
		return email
	}

	sh("symkeep notify test")
	follow("[test] good", 0)

	sh(compileScript + "compile lib.so -g0; symkeep push --product app --version 1 --require lines lib.so || [ $? = 3 ]")
	if email := follow("failed: app 1", 1); !strings.Contains(email.text, "Platform: Linux") {
		t.Errorf("the failure email does not name the platform:\n%s", email.text)
	}

	sh("symkeep notify set broken --webhook $HOOK --secret absent")
	follow("ALARM notify-setup on n1", 1) // its last command clears the alarm
	email := follow("CLEARED notify-setup on n1", 0)
	if to := email.Header.Get("To"); to != "<oncall@corp.example>" {
		t.Errorf("the recovery email went to %s, want only the address of the rule", to)
	}
}
