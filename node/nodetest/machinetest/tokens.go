package machinetest

import (
	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
)

// NewToken creates a token for pushes.
func (m *Machine) NewToken(label string) api.TokenResponse {
	m.T.Helper()
	token, err := m.Tokens.CreateToken(m.T.Context(), api.TokenRequest{Label: label, Role: catalog.RolePusher})
	if err != nil {
		m.T.Fatal(err)
	}
	return token
}

// RevokeToken revokes a token, as an operator would.
func (m *Machine) RevokeToken(token api.TokenResponse) {
	m.T.Helper()
	if _, err := m.Tokens.RevokeTokens(m.T.Context(), api.RevokeRequest{Tokens: []string{token.ID}}); err != nil {
		m.T.Fatal(err)
	}
}

// AcceptsToken reports whether a token is valid.
func (m *Machine) AcceptsToken(token api.TokenResponse) bool {
	found, err := m.Tokens.Token(access.Hash(token.Secret))
	return err == nil && !found.Hash.IsZero()
}
