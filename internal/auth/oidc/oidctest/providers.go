package oidctest

// A Provider describes how a product answers when Ann logs in. She has the address ann@example.com, and is in the group developers.
type Provider struct {
	Offers, Allows    []string       // scopes beside openid, email and profile: in the discovery document, and for the client
	IDToken, UserInfo map[string]any // if UserInfo is nil, the endpoint refuses all requests
	GroupsScope       string         // if it is not empty, the token and userinfo have groups only for this scope
	TooManyGroups     bool           // the provider issues no token for GroupsScope: github.com/okta/okta-auth-js, issue 1031
}

// ActAs makes the issuer answer logins like a provider. A new issuer acts as Keycloak.
func (i *Issuer) ActAs(p Provider) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.actsAs = p
}

func (i *Issuer) provider() Provider {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.actsAs
}

// Keycloak has a client with the mapper "Group Membership" without full paths, in a realm whose scope groups belongs to other
// clients. Sources: OIDCWellKnownProvider.java and GroupMembershipMapper.java in github.com/keycloak/keycloak.
func Keycloak() Provider {
	ann := func() map[string]any {
		return map[string]any{"sub": "1", "preferred_username": "ann", "email": "ann@example.com", "email_verified": true, "groups": []string{"developers"}}
	}
	return Provider{Offers: []string{"groups"}, IDToken: ann(), UserInfo: ann()}
}

// Okta is the org authorization server, whose ID token is "thin" in the authorization code flow. Sources: developer.okta.com,
// "Customize tokens returned from Okta with a groups claim" and "API Access Management".
func Okta() Provider {
	return Provider{
		Offers: []string{"groups"}, Allows: []string{"groups"}, GroupsScope: "groups",
		IDToken:  map[string]any{"sub": "00u1", "preferred_username": "ann@example.com", "email": "ann@example.com"},
		UserInfo: map[string]any{"sub": "00u1", "email": "ann@example.com", "email_verified": true, "groups": []string{"Everyone", "developers"}},
	}
}

// GitLab has inherited groups only in userinfo. Source: docs.gitlab.com, "GitLab as OpenID Connect identity provider".
func GitLab() Provider {
	return Provider{
		IDToken:  map[string]any{"sub": "7", "email": "ann@example.com", "email_verified": true, "groups_direct": []string{"developers"}},
		UserInfo: map[string]any{"sub": "7", "email": "ann@example.com", "email_verified": true, "groups": []string{"developers", "developers/tools"}},
	}
}

// Entra is Entra ID for a person with the app role reader and more than 200 groups. Sources: learn.microsoft.com, "ID token claims
// reference" and "Microsoft identity platform UserInfo endpoint".
func Entra() Provider {
	return Provider{
		IDToken: map[string]any{
			"sub": "AAAA", "preferred_username": "ann@corp.example.com", "email": "ann@example.com", "roles": []string{"reader"},
			"_claim_names": map[string]string{"groups": "src1"}, "_claim_sources": map[string]map[string]string{"src1": {"endpoint": "https://graph.example.com/getMemberObjects"}},
		},
		UserInfo: map[string]any{"sub": "AAAA", "email": "ann@example.com"},
	}
}
