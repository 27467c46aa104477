package audit

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"

	"symkeep/internal/sys/durable"
)

// Revocations are the credentials that a request has withdrawn. Unlike Entry.Change, they are never truncated, so that a node can
// repeat them if its catalog loses changes.
type Revocations struct {
	RevokedTokens []string `json:"revoked_tokens,omitempty"` // IDs
	RemovedRules  []string `json:"removed_rules,omitempty"`  // IDs of trust rules
	AddedRules    []string `json:"added_rules,omitempty"`    // IDs of the trust rules from a settings file, which end earlier removals
}

type revocationsKey struct{}

// WithRevocations returns a context in which TokenRevoked, RuleRemoved and RuleAdded append to r.
func WithRevocations(ctx context.Context, r *Revocations) context.Context {
	return context.WithValue(ctx, revocationsKey{}, r)
}

// TokenRevoked adds a token to the entry about the request in ctx.
func TokenRevoked(ctx context.Context, id string) {
	if r, ok := ctx.Value(revocationsKey{}).(*Revocations); ok {
		r.RevokedTokens = append(r.RevokedTokens, id)
	}
}

// RuleRemoved adds a trust rule to the entry about the request in ctx.
func RuleRemoved(ctx context.Context, id string) {
	if r, ok := ctx.Value(revocationsKey{}).(*Revocations); ok {
		r.RemovedRules = append(r.RemovedRules, id)
	}
}

// RuleAdded adds a trust rule to the entry about the request in ctx.
func RuleAdded(ctx context.Context, id string) {
	if r, ok := ctx.Value(revocationsKey{}).(*Revocations); ok {
		r.AddedRules = append(r.AddedRules, id)
	}
}

// maxLine is longer than an entry that revokes all tokens of a cluster.
const maxLine = 1 << 20

// Search calls visit for the entries whose line contains one of the words, oldest first. It reads the rotated files too, and skips
// corrupt lines. It finds nothing if the log goes to standard output or a pipe. After an error, it continues with the next file.
func (l *Log) Search(words []string, visit func(Entry)) (err error) {
	if l == nil || l.output == nil || l.output.path == "-" {
		return nil
	}
	for i := maxFiles - 1; i >= 0; i-- {
		err = errors.Join(err, searchFile(l.output.name(i), words, visit))
	}
	return err
}

func searchFile(path string, words []string, visit func(Entry)) error {
	stat, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil || !stat.Mode().IsRegular() { // opening a named pipe may block
		return err
	}
	f, err := durable.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	lines := bufio.NewReaderSize(f, maxLine)
	for {
		line, err := lines.ReadSlice('\n')
		line = bytes.TrimLeft(line, "\x00") // a crash may leave zeros, to which the next line is appended
		hasWord := slices.ContainsFunc(words, func(word string) bool { return bytes.Contains(line, []byte(word)) })
		var e Entry
		if hasWord && json.Unmarshal(line, &e) == nil {
			visit(e)
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return err
		}
	}
}
