package oidctest

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
)

// Client is the id and the secret of the only client for whose users the issuer has a login.
const Client, ClientSecret = "symkeep-web", "s3cret"

// addLogin adds the endpoints of the authorization code flow (RFC 6749 section 4.1) with PKCE (RFC 7636).
// It also adds userinfo (OpenID Connect Core 1.0, section 5.3).
func (i *Issuer) addLogin(mux *http.ServeMux) {
	var codes sync.Map  // of url.Values, by code
	var scopes sync.Map // of strings, by access token
	mux.HandleFunc("GET /authorize", func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		if q.Get("client_id") != Client || q.Get("response_type") != "code" || q.Get("code_challenge_method") != "S256" {
			http.Error(w, "unknown client, or no PKCE", http.StatusBadRequest)
			return
		}
		for scope := range strings.FieldsSeq(q.Get("scope")) {
			if !slices.Contains(append([]string{"openid", "email", "profile"}, i.provider().Allows...), scope) {
				refusal := url.Values{"error": {"invalid_scope"}, "error_description": {"Invalid scopes: " + scope}, "state": {q.Get("state")}}
				http.Redirect(w, r, q.Get("redirect_uri")+"?"+refusal.Encode(), http.StatusFound)
				return
			}
		}
		code := encode([]byte(q.Get("state")))
		codes.Store(code, q)
		http.Redirect(w, r, q.Get("redirect_uri")+"?"+url.Values{"code": {code}, "state": {q.Get("state")}}.Encode(), http.StatusFound)
	})
	mux.HandleFunc("POST /token", func(w http.ResponseWriter, r *http.Request) {
		stored, ok := codes.LoadAndDelete(r.FormValue("code"))
		id, secret, basic := r.BasicAuth()
		if !basic {
			id, secret = r.FormValue("client_id"), r.FormValue("client_secret")
		}
		challenge := sha256.Sum256([]byte(r.FormValue("code_verifier")))
		if !ok || id != Client || secret != ClientSecret || base64.RawURLEncoding.EncodeToString(challenge[:]) != stored.(url.Values).Get("code_challenge") {
			w.WriteHeader(http.StatusBadRequest)
			reply(w, map[string]string{"error": "invalid_grant"})
			return
		}
		claims := map[string]any{"aud": Client, "repository": nil, "repository_id": nil, "ref": nil, "run_id": nil}
		p, granted := i.provider(), stored.(url.Values).Get("scope")
		maps.Copy(claims, p.IDToken)
		switch {
		case p.withholdsGroups(granted):
			delete(claims, "groups")
		case p.TooManyGroups:
			w.WriteHeader(http.StatusBadRequest)
			reply(w, map[string]string{"error": "server_error", "error_description": "The groups claim matched too many groups"})
			return
		}
		access := rand.Text()
		scopes.Store(access, granted)
		reply(w, map[string]string{"access_token": access, "token_type": "Bearer", "id_token": i.Token(claims)})
	})
	mux.HandleFunc("GET /userinfo", func(w http.ResponseWriter, r *http.Request) {
		p := i.provider()
		granted, ok := scopes.Load(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
		if !ok || p.UserInfo == nil {
			http.Error(w, "invalid_token", http.StatusUnauthorized)
			return
		}
		info := maps.Clone(p.UserInfo)
		if p.withholdsGroups(granted.(string)) {
			delete(info, "groups")
		}
		reply(w, info)
	})
}

func (p Provider) withholdsGroups(scopes string) bool {
	return p.GroupsScope != "" && !slices.Contains(strings.Fields(scopes), p.GroupsScope)
}
