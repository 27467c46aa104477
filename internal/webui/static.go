package webui

import (
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"net/http"
	"sync"
)

//go:embed static
var staticFiles embed.FS

// assetVersion changes if a file changes. It is part of the address, so that browsers may cache the files.
var assetVersion = sync.OnceValue(func() string {
	h := sha256.New()
	files, _ := staticFiles.ReadDir("static") // part of the binary
	for _, f := range files {
		b, _ := staticFiles.ReadFile("static/" + f.Name())
		h.Write(b)
	}
	return hex.EncodeToString(h.Sum(nil)[:8])
})

// assetPath returns the address of a file in the directory static.
func assetPath(name string) string { return "/ui/static/" + name + "?v=" + assetVersion() }

func serveStatic(w http.ResponseWriter, r *http.Request) {
	if r.FormValue("v") == assetVersion() {
		w.Header().Set("Cache-Control", "public, max-age=31536000, immutable")
	}
	http.ServeFileFS(w, r, staticFiles, "static/"+r.PathValue("name"))
}
