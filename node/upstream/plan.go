package upstream

import (
	"crypto/sha256"
	"slices"

	"symkeep/internal/catalog"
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
	sum := sha256.Sum256(append(r.Key.AppendIndex(nil), "\x00"+r.Key.Name+"\x00"+r.Checksum...))
	return requestID(sum[:])
}

// A plan says which upstreams may be asked for a key, in one state of the catalog.
type plan struct {
	key     symid.Key
	file    fileID
	choices []choice // one for each upstream

	noSecrets bool // choices omits the upstreams with a secret
}

type choice struct {
	server *server
	skip   catalog.Skip // empty if the upstream may be asked
}

// hidesSecrets reports whether a scope gets no file for a key from upstreams with a secret, which may have any product and its sources.
func hidesSecrets(scope catalog.Scope, k symid.Key) bool {
	return len(scope.Products) > 0 || scope.NoSources && (k.Kind == symid.KindSource || k.Kind == symid.KindStore)
}

func (s *Service) plan(k symid.Key, noSecrets bool) plan {
	p, partial := plan{key: k, noSecrets: noSecrets}, false
	for _, srv := range s.servers() {
		skip := srv.Skips(k, s.cfg.Catalog.IsPrivate)
		if skip == "" && len(upstream.Paths(srv.Protocol, k)) == 0 {
			skip = catalog.SkipKind
		}
		if noSecrets && srv.Secret != "" {
			partial = partial || skip == ""
			continue
		}
		p.choices = append(p.choices, choice{srv, skip})
	}
	if p.asksAny() {
		p.file = fileIDOf(k, partial)
	}
	return p
}

func (p plan) asksAny() bool {
	return slices.ContainsFunc(p.choices, func(c choice) bool { return c.skip == "" })
}

// asks returns the folders of the upstreams that may be asked.
func (p plan) asks() (folders []string) {
	for _, c := range p.choices {
		if c.skip == "" {
			folders = append(folders, c.server.folder)
		}
	}
	return folders
}

// cached returns the file in the cache of this node, if it is from an upstream that may be asked. Otherwise it returns nil.
func (s *Service) cached(p plan) *upstream.File {
	e := s.cache.Get(p.file)
	if e == nil || !slices.ContainsFunc(p.choices, func(c choice) bool { return c.skip == "" && c.server.folder == e.Folder }) {
		return nil
	}
	return &e.Value
}
