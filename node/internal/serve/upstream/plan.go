package upstream

import (
	"crypto/sha256"
	"slices"
	"strconv"
	"sync"

	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/symid"
	"symkeep/internal/upstream"
)

// A fileID is the hash of a key. Spellings of a name have the same fileID.
type fileID = catalog.Digest

// fileIDOf returns another id for a search that omits an upstream, so that its file cannot replace a better one of that upstream.
func fileIDOf(k symid.Key, partial bool) fileID {
	if partial {
		return sha256.Sum256(k.AppendIndex([]byte("partial ")))
	}
	return sha256.Sum256(k.AppendIndex(nil))
}

// A requestID identifies what an upstream receives. A miss for one spelling or checksum says nothing about another.
type requestID [16]byte

func requestIDOf(r upstream.Request) requestID {
	text := append(r.Key.AppendIndex(nil), "\x00"+r.Key.Name+"\x00"+r.Checksum...)
	sum := sha256.Sum256(strconv.AppendBool(append(text, byte(r.Relay.Hops)), r.Relay.OwnOnly))
	return requestID(sum[:])
}

// A plan says which upstreams may be asked for a key, in one state of the catalog.
type plan struct {
	key     symid.Key
	file    fileID
	choices []choice // one for each upstream that is not hidden, beginning with the own ones
	hidden  hidden
	partial bool // a hidden upstream may have the file
}

type choice struct {
	server *server
	skip   catalog.Skip // empty if the upstream may be asked
}

// readable reports whether a cached file of the upstream may be served. That sends no name, so it is allowed for a private one.
func (c choice) readable() bool { return c.skip == "" || c.skip == catalog.SkipPrivate }

// A hidden says which upstreams a request must not read.
type hidden struct {
	secrets   bool
	own       bool
	anonymous bool // only those secrets that need a token; unset if secrets is set
}

// hiddenFrom returns the upstreams from which a scope gets no file for a key, because they may have any product and its sources.
func (s *Service) hiddenFrom(scope catalog.Scope, k symid.Key) hidden {
	all := len(scope.Products) > 0 || scope.NoSources && (k.Kind == symid.KindSource || k.Kind == symid.KindStore)
	return hidden{
		secrets:   all,
		own:       all || catalog.Upstream{Own: true}.HiddenFrom(scope, s.cfg.Catalog.Access()),
		anonymous: !all && scope.Anonymous && slices.ContainsFunc(s.cfg.Catalog.Upstreams(), catalog.Upstream.NeedsToken),
	}
}

// NeedsToken reports whether an upstream that is hidden from anonymous requests may have the file for a key.
func (s *Service) NeedsToken(k symid.Key) bool {
	return slices.ContainsFunc(s.cfg.Catalog.Upstreams(), func(u catalog.Upstream) bool { return u.NeedsToken() && u.Skips(k, anyName) == "" })
}

// PresetsFor returns the names of the upstreams that are presets without a secret, and may have the file for a key.
func (s *Service) PresetsFor(k symid.Key) (names []string) {
	for _, u := range s.cfg.Catalog.Upstreams() {
		if u.Secret == "" && u.Skips(k, anyName) == "" && u.IsPreset() {
			names = append(names, u.Name)
		}
	}
	return names
}

// anyName is the privacy of names for a result that must not reveal what was pushed.
func anyName(string) catalog.Privacy { return catalog.NamePublic }

// ClosesSources reports whether a file may be from an internal upstream or from one with a secret, whose source code is not public.
func (s *Service) ClosesSources(f *upstream.File) bool {
	isOpenSupplier := func(u catalog.Upstream) bool { return u.Name == f.Upstream && !u.Own && u.Secret == "" }
	return !slices.ContainsFunc(s.cfg.Catalog.Upstreams(), isOpenSupplier)
}

// planOf returns the plan for the query of another node.
func (s *Service) planOf(q peerapi.UpstreamQuery) plan {
	h := hidden{secrets: q.NoSecrets && !q.Anonymous, own: q.NoOwn, anonymous: q.Anonymous}
	return s.plan(q.Key, h).within(q.Relay)
}

func (s *Service) plan(k symid.Key, h hidden) plan {
	p := plan{key: k, hidden: h}
	privacy := sync.OnceValue(func() catalog.Privacy { return s.cfg.PrivacyOf(k.Name) })
	for _, srv := range s.servers() {
		c := choice{srv, srv.Skips(k, func(string) catalog.Privacy { return privacy() })}
		if c.skip == "" && !srv.Own && len(upstream.Paths(srv.Protocol, k)) == 0 {
			c.skip = catalog.SkipKind
		}
		if c.readable() && !srv.public && s.cfg.Catalog.KeyPurged(k.Index()) {
			c.skip = upstream.SkipPurged
		}
		byWildcard := c.skip == "" && k.Name == "" && len(srv.Only) > 0 // --only "*", which is typical of an inner server
		if h.secrets && (srv.Secret != "" || srv.HasTokenInURL() || byWildcard) || h.own && srv.Own || h.anonymous && srv.NeedsToken() {
			p.partial = p.partial || c.skip == ""
			continue
		}
		p.choices = append(p.choices, c)
	}
	slices.SortStableFunc(p.choices, ownFirst)
	if p.readsAny() {
		p.file = fileIDOf(k, p.partial)
	}
	return p
}

// ownFirst orders choices so that a foreign server rarely learns the name of a file that an own server has.
func ownFirst(a, b choice) int {
	switch {
	case a.server.Own == b.server.Own:
		return 0
	case a.server.Own:
		return -1
	}
	return 1
}

// within returns the plan without the requests that a relay forbids.
func (p plan) within(r upstream.Relay) plan {
	if r.OwnOnly {
		p.choices = slices.Clone(p.choices)
		for i, c := range p.choices {
			if c.skip == "" && !c.server.Own {
				p.choices[i].skip = catalog.SkipPrivate
			}
		}
	}
	return p
}

// AsksOwn reports whether a request with a scope may be forwarded to an internal upstream.
func (s *Service) AsksOwn(scope catalog.Scope, k symid.Key) bool {
	return len(s.plan(k, s.hiddenFrom(scope, k)).within(upstream.Relay{OwnOnly: true}).asks()) > 0
}

func (p plan) readsAny() bool { return slices.ContainsFunc(p.choices, choice.readable) }

// asks returns the folders of the upstreams that may be asked.
func (p plan) asks() (folders []string) {
	for _, c := range p.choices {
		if c.skip == "" {
			folders = append(folders, c.server.folder)
		}
	}
	return folders
}

// skipped returns the result of a plan that asks no upstream.
func (p plan) skipped() (r upstream.Result) {
	for _, c := range p.choices {
		r.Answers = append(r.Answers, c.skipped())
	}
	return r
}

// supplier returns the upstream that has sent a file, or nil if the plan does not have it.
func (p plan) supplier(f *upstream.File) *server { return p.serverNamed(f.Upstream) }

func (p plan) serverNamed(name string) *server {
	for _, c := range p.choices {
		if c.server.Name == name {
			return c.server
		}
	}
	return nil
}

// cached returns the file in the cache of this node, if it is from an upstream that may be read. Otherwise it returns nil.
func (s *Service) cached(p plan) *upstream.File {
	e := s.cache.Get(p.file)
	if e == nil || !slices.ContainsFunc(p.choices, func(c choice) bool { return c.readable() && c.server.folder == e.Folder }) {
		return nil
	}
	return &e.Value
}

// cachedForOthers returns a file that was cached for readers with other rights, if its name has become private. Then the plan
// cannot fetch its own copy.
func (s *Service) cachedForOthers(p plan) *upstream.File {
	id := fileIDOf(p.key, !p.partial)
	e := s.cache.Get(id)
	if e == nil || !slices.ContainsFunc(p.choices, func(c choice) bool { return c.skip == catalog.SkipPrivate && c.server.folder == e.Folder }) {
		return nil
	}
	f := e.Value
	f.Entry = id
	return &f
}
