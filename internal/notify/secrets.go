package notify

import (
	"errors"
	"fmt"
	"strings"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/textfile"
)

// A SecretFile is the path of a file with the secrets that rules refer to, one per line: NAME SECRET. Empty
// lines and lines that begin with # are skipped. The node reads the file for each request, so a new secret
// needs no restart. An empty path means that the node has no secrets.
type SecretFile string

// ErrNoSecret is wrapped by the error about a secret that this node does not have.
var ErrNoSecret = errors.New("no such secret on this node")

// Secret returns the secret with a name.
func (f SecretFile) Secret(name string) (string, error) {
	if f == "" {
		return "", errmsg.New(nil, remedy.Say("start the node with --notify-secrets FILE, and add the line %q to FILE", name+" SECRET"),
			"secret %q: %w", name, ErrNoSecret)
	}
	lines, err := textfile.ReadLines(string(f))
	if err != nil {
		return "", fmt.Errorf("secret %q: %w: %w", name, ErrNoSecret, err)
	}
	for _, line := range lines {
		if words := strings.Fields(line); len(words) > 1 && words[0] == name && !strings.HasPrefix(name, "#") {
			return strings.TrimSpace(strings.TrimSpace(line)[len(name):]), nil
		}
	}
	return "", errmsg.New(nil, remedy.Say("add the line %q to %s", name+" SECRET", string(f)), "secret %q: %w", name, ErrNoSecret)
}
