//go:build linux && slow

package e2e

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/api"
)

// TestSourceByHash expects that a scoped token gets another product's source file into its package only by uploading it.
func TestSourceByHash(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, []string{"--new-cluster"})
	s := newTwoTeams(t, c)
	content, _ := os.ReadFile(filepath.Join(s.dir, "work.c"))
	digest := fmt.Sprintf("%x", sha256.Sum256(content))
	token := s.token("--role pusher --product web")
	open := func(key string) (path string) {
		var opened api.OpenResponse
		_, body := s.request(token, "POST", "/api/v1/packages", `{"product":"web","version":"1","idempotency_key":"`+key+`"}`)
		json.Unmarshal([]byte(body), &opened)
		path = "/api/v1/packages/" + string(opened.Package)
		list := fmt.Sprintf(`{"files":[{"path":"notes.txt","size":%d,"sha256":%q}]}`, len(content), digest)
		if _, body := s.request(token, "POST", path+"/files", list); !strings.Contains(body, digest) {
			t.Errorf("the list of files is answered with %s, want a request for the upload", body)
		}
		return path
	}
	commits := func(path string) bool {
		other := *s
		other.node = c.nodes[1]
		status, body := other.request(token, "POST", path+"/commit", `{"files":1}`)
		return status == http.StatusOK && !strings.Contains(body, digest)
	}
	open("never committed")
	path := open("second")
	blob, guess := path+"/blobs/"+digest, strings.Repeat("x", len(content))
	s.request(token, "PUT", blob, guess)
	s.request(token, "PUT", blob, guess, api.HeaderUploadPart, "raw", api.HeaderUploadOffset, "0")
	s.request(token, "PUT", blob, "\n", api.HeaderUploadPart, "raw", api.HeaderUploadOffset, fmt.Sprint(len(content)-1))
	if commits(path) {
		t.Fatal("the hash was enough to commit the file")
	}
	if status, body := s.request(token, "PUT", blob, string(content)); status != http.StatusOK || !commits(path) {
		t.Errorf("the upload to one node = %d %s, but the other one does not commit it", status, body)
	}

	// The CLI sends small files in a batch, and large ones in parts.
	const large = `head -c 3000000 /dev/urandom | base64 | sed 's|^|// |' >>work.c; gcc -g -shared -nostdlib -Wl,--build-id "$PWD/work.c" "$PWD/web.c" -o web/libweb.so`
	if r := command(t, "env", "-C", s.dir, "sh", "-ec", large); r.code != 0 {
		t.Fatal(r.stderr)
	}
	s.push(s.operator, plantedProduct, "2", "web")
	pushed := s.push(token, "web", "2", "web")
	if _, body := s.request(token, "GET", "/api/v1/packages/"+pushed+"/zip", ""); !strings.Contains(body, plantedSecret) || !strings.Contains(body, webSecret) {
		t.Error("a push of source files that another product also has did not store them")
	}
}
