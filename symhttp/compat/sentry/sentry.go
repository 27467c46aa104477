// Package sentry accepts `debug-files upload` of sentry-cli and of its successor sentry. Source: getsentry/sentry-cli,
// src/utils/chunks/upload.rs. The client
//
//  1. gets the options,
//  2. posts the list of its files and their chunks to "assemble", and learns which chunks are missing,
//  3. posts these chunks,
//  4. and posts the list again.
//
// The requests have no id of the upload, so the list identifies the package; see related.go for runs with several lists. The project
// is the product, and the organization is ignored. Package node/internal/push/chunks stores the chunks.
package sentry

import (
	"context"
	"encoding/json"
	"io"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/symhttp"
	"symkeep/symhttp/compat"
	"symkeep/symhttp/gate"
	"symkeep/symhttp/openapi"
)

// A Node takes uploads, and lists their packages.
type Node interface {
	compat.Node
	ListPackages(ctx context.Context, q api.PackagesQuery) (api.PackagesPage, error)
}

// A ChunkStore has the chunks of unfinished uploads, separately for each token.
type ChunkStore interface {
	// PutChunk stores a chunk on this node, unless r fails.
	PutChunk(ctx context.Context, sum upload.SHA1, r io.Reader) error
	// FindChunks returns which chunks any node has. The nodes keep these chunks while the package is open, and no longer. If id is
	// empty, they keep them for catalog.PackageLease.
	FindChunks(ctx context.Context, id catalog.PackageID, sums []upload.SHA1) (upload.Chunks, error)
}

// Routes returns the routes for sentry-cli.
func Routes(node Node, chunks ChunkStore) symhttp.Group {
	h := handler{node, chunks}
	org, project := openapi.InPath[string]("organization", "any name"), openapi.InPath[string]("project", "product name")
	return symhttp.Group{Prefix: "/api/0/", Secret: gate.HeaderSecret, Failed: failed, Routes: []symhttp.Route{
		symhttp.Get("/api/0/organizations/*/chunk-upload/", catalog.RolePusher, symhttp.Answer(showOptions, org), "get the chunk upload options").NonDestructive(),
		symhttp.Post("/api/0/projects/*/chunks/", catalog.RolePusher, symhttp.AuditRefusal, symhttp.Content(h.putChunks, nil, org), "upload chunks").NonDestructive(),
		symhttp.Post("/api/0/projects/*/*/files/difs/assemble/", catalog.RolePusher, symhttp.AuditOpened,
			symhttp.Content(h.assemble, nil, org, project), "list the missing chunks of an upload, or return its verdict if it is complete").NonDestructive(),
		symhttp.Get("/api/0/", catalog.RolePusher, symhttp.Answer(showLogin), "check the token").NonDestructive(),
		symhttp.Get("/api/0/users/me/", catalog.RolePusher, symhttp.Answer(showUser), "check the token").NonDestructive(),
		symhttp.Post("/api/0/projects/*/*/files/dsyms/", catalog.RolePusher, symhttp.AuditRefusal,
			symhttp.Content(h.skipMappings, nil, org, project), "accept and discard ProGuard mappings").NonDestructive(),
		symhttp.Post("/api/0/projects/*/*/files/proguard-artifact-releases", catalog.RolePusher, symhttp.AuditRefusal,
			symhttp.Handler{Call: openapi.Call{Request: openapi.Content, Params: []openapi.Param{org, project}}, Handle: skipMappingRelease},
			"accept and discard the association of a ProGuard mapping with a release").NonDestructive(),
	}}
}

type handler struct {
	node   Node
	chunks ChunkStore
}

// failed rewrites an error to the form that the client prints as one line.
func failed(rc *fasthttp.RequestCtx, e *api.Error) {
	symhttp.Drain(rc)
	text := compat.Explain(e, "set SENTRY_AUTH_TOKEN to a symkeep token with the pusher role")
	body, _ := json.Marshal(map[string]string{"detail": text}) // it cannot fail for a string
	rc.SetBody(body)
}
