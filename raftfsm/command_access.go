package raftfsm

import (
	"time"

	"symkeep/internal/catalog"
)

// PutToken stores a new token. If the catalog has a token with the same hash, the command succeeds if both
// are equal; otherwise it is refused with ErrConflict. It is also refused with ErrConflict if the catalog has
// MaxTokens tokens.
type PutToken struct {
	Token catalog.Token `json:"token"`
	// Session is the hash of the session token that creates a personal token. The command is refused with ErrConflict if the
	// session was revoked, or if a trust rule no longer allows the token.
	Session catalog.Digest `json:"session,omitzero"`
}

// MaxTokens bounds the tokens of a cluster, including expired tokens that are not deleted yet.
const MaxTokens = 20_000

// RevokeTokens removes tokens. Tokens that do not exist are skipped.
type RevokeTokens struct {
	Hashes []catalog.Digest `json:"hashes"`
	// KeepLabels marks a revocation, as opposed to the removal of expired tokens. The catalog remembers the labels of the tokens, and
	// schedules a backup. It needs feature level 20.
	KeepLabels bool `json:"keep_labels,omitempty"`
}

// UpdateTokenOwner replaces the owner of a token with a newer description of the same person. It needs feature level 20, and does nothing
// if the token does not exist. It is refused with ErrConflict if one of the owner's trust rules does not allow a personal token.
type UpdateTokenOwner struct {
	Hash  catalog.Digest     `json:"hash"`
	Owner catalog.TokenOwner `json:"owner"`
}

// MarkTokensUsed records when tokens were used last. Tokens that do not exist, and earlier times, are skipped.
type MarkTokensUsed struct {
	Used map[catalog.Digest]time.Time `json:"used"`
}

// PutJobRule stores a rule for CI jobs under an id that the caller derives from the rule, or replaces the
// rule with this id. A new rule is refused with ErrConflict if the catalog has catalog.MaxJobRules.
// It revokes the personal tokens that the rule no longer allows.
type PutJobRule struct {
	ID   string          `json:"id"` // 1 to 32 bytes
	Rule catalog.JobRule `json:"rule"`
}

// RemoveJobRule removes a rule, and the personal tokens that depend on it. It is refused with ErrNotFound if there is none.
type RemoveJobRule struct {
	ID string `json:"id"`
}
