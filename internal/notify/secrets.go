package notify

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"strings"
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
		return "", fmt.Errorf("secret %q: %w: start the node with --notify-secrets FILE, and add the line %q to FILE", name, ErrNoSecret, name+" SECRET")
	}
	file, err := os.Open(string(f))
	if err != nil {
		return "", fmt.Errorf("secret %q: %w: %w", name, ErrNoSecret, err)
	}
	defer file.Close()
	lines := bufio.NewScanner(file)
	for lines.Scan() {
		line := strings.TrimSpace(lines.Text())
		if have, secret, _ := strings.Cut(line, " "); have == name && !strings.HasPrefix(line, "#") && strings.TrimSpace(secret) != "" {
			return strings.TrimSpace(secret), nil
		}
	}
	if err := lines.Err(); err != nil {
		return "", fmt.Errorf("secret %q: %w: %s: %w", name, ErrNoSecret, string(f), err)
	}
	return "", fmt.Errorf("secret %q: %w: add the line %q to %s", name, ErrNoSecret, name+" SECRET", string(f))
}
