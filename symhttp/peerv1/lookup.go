package peerv1

import (
	"context"
	"encoding/hex"
	"net/http"

	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/symid"
	"symkeep/symhttp"
)

// A Locator looks up keys for members that are not up to date.
type Locator interface {
	// LookupKeys answers only if this node leads, or has a lease that allows it to send 404.
	LookupKeys(ctx context.Context, keys []symid.IndexKey) (peerapi.LookupResponse, error)
}

// Lookup returns the routes for lookups of keys.
func Lookup(node Locator) symhttp.Group {
	h := lookups{node}
	return group(
		route("GET", "/peer/v1/lookup", symhttp.Answer(h.lookupKeys), "look up keys on a node that is up to date"),
	)
}

type lookups struct{ node Locator }

const (
	maxLookupKeys = 64
	maxIndexKey   = 1024 // bytes
)

func (h lookups) lookupKeys(rq *symhttp.Request) (peerapi.LookupResponse, error) {
	keys, err := indexKeys(rq)
	if err != nil {
		return peerapi.LookupResponse{}, err
	}
	ctx, cancel := context.WithTimeout(rq.Context(), symhttp.LookupTimeout)
	defer cancel()
	scope := catalog.Scope{NoSources: rq.QueryArgs().GetBool("no_sources")}
	for _, product := range rq.QueryArgs().PeekMulti("product") {
		scope.Products = append(scope.Products, string(product))
	}
	for _, product := range rq.QueryArgs().PeekMulti("sources_of") {
		scope.SourcesOf = append(scope.SourcesOf, string(product))
	}
	return h.node.LookupKeys(access.WithScope(ctx, scope), keys)
}

func indexKeys(rq *symhttp.Request) ([]symid.IndexKey, error) {
	texts := rq.QueryArgs().PeekMulti("key")
	if len(texts) == 0 || len(texts) > maxLookupKeys {
		return nil, symhttp.Refuse(http.StatusBadRequest, "the request contains %d keys, expected 1 to %d", len(texts), maxLookupKeys)
	}
	keys := make([]symid.IndexKey, 0, len(texts))
	for _, t := range texts {
		b, err := hex.DecodeString(string(t))
		if err != nil || len(b) == 0 || len(b) > maxIndexKey {
			return nil, symhttp.Refuse(http.StatusBadRequest, "invalid key %q: expected 1 to %d bytes in hex", symhttp.Clip(string(t)), maxIndexKey)
		}
		keys = append(keys, symid.IndexKey(b))
	}
	return keys, nil
}
