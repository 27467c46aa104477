package agent_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"symkeep/agent"
	"symkeep/internal/api"
	blob "symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/node/nodetest/realnode"
)

// batchFiles is enough files for a push to use a batch.
const batchFiles = 20

func smallFilesConfig(t *testing.T) agent.Config {
	files := map[string]string{}
	for i := range batchFiles {
		name := fmt.Sprint("m", i)
		files[name+".sym"] = string(noisySym(name, 100+2000*i))
	}
	return config(tree(t, files))
}

func isBatch(r *http.Request) bool { return strings.HasSuffix(r.URL.Path, "/blobs") }

func TestSmallFilesShareARequest(t *testing.T) {
	for _, raw := range []bool{false, true} {
		c := newCluster(t, realnode.Shared(t), 1)
		cfg := smallFilesConfig(t)
		cfg.Raw = raw
		_, reported := c.pushGood(cfg)
		requests, _ := c.uploaded()
		if stored := len(reported.of(agent.EventUploaded)); requests != 1 || stored != batchFiles {
			t.Errorf("raw %t: %d requests stored %d files, want 1 and %d", raw, requests, stored, batchFiles)
		}
	}
}

// TestFailedBatch expects that a push silently continues with single uploads.
func TestFailedBatch(t *testing.T) {
	for name, fail := range map[string]func(*proxy, http.ResponseWriter, *http.Request){
		"older node": func(p *proxy, w http.ResponseWriter, r *http.Request) {
			r.URL.Path += "-unknown"
			p.forward(w, r)
		},
		"corrupt blob": func(p *proxy, w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			body[len(body)/2] ^= 1
			r.Body = io.NopCloser(bytes.NewReader(body))
			p.forward(w, r)
		},
		"maintenance page": func(_ *proxy, w http.ResponseWriter, r *http.Request) { respondAsProxy(w, r, http.StatusOK, "{}") },
	} {
		c := newCluster(t, realnode.Shared(t), 1)
		c.intercept = func(p *proxy, w http.ResponseWriter, r *http.Request) bool {
			if isBatch(r) {
				fail(p, w, r)
			}
			return isBatch(r)
		}
		_, reported := c.pushGood(smallFilesConfig(t))
		requests, _ := c.uploaded()
		stored, retries := len(reported.of(agent.EventUploaded)), len(reported.of(agent.EventRetry))
		if requests != batchFiles || stored != batchFiles || retries > 0 {
			t.Errorf("%s: %d requests stored %d files with %d retries, want one request for each file", name, requests, stored, retries)
		}
	}
}

func TestSameBatchTwiceAtOnce(t *testing.T) {
	c := newCluster(t, realnode.Shared(t), 1)
	cfg := smallFilesConfig(t)
	var pushes sync.WaitGroup
	for range 2 {
		servers := c.servers()
		pushes.Go(func() {
			if r, err := agent.Push(t.Context(), cfg, servers, &events{}); err != nil || r.Verdict != catalog.Good {
				t.Errorf("Push = %s, %v, want good", r.Verdict, err)
			}
		})
	}
	pushes.Wait()
}

// TestRejectedBatch expects that a node stores nothing of a batch with a wrong blob.
func TestRejectedBatch(t *testing.T) {
	client := realnode.Shared(t).Client
	opened, err := client.Open(t.Context(), api.OpenRequest{IdempotencyKey: t.Name(), Product: "app", Version: "batch"})
	if err != nil {
		t.Fatal(err)
	}
	var blobs []blob.BatchBlob
	var list api.AddFilesRequest
	for _, name := range []string{"a", "b"} {
		content := uniqueSym(name, 0)
		blobs = append(blobs, blob.BatchBlob{Digest: sha256.Sum256(content), Content: content})
		list.Files = append(list.Files, api.FileEntry{Path: name + ".sym", Size: int64(len(content)), SHA256: sha256.Sum256(content)})
	}
	if _, err := client.AddFiles(t.Context(), opened.Package, list); err != nil {
		t.Fatal(err)
	}
	good, other := blobs[0], blobs[1]
	for name, tt := range map[string]struct {
		second blob.BatchBlob
		want   error
	}{
		"other content": {blob.BatchBlob{Digest: other.Digest, Content: good.Content}, catalog.ErrInvalid},
		"too short":     {blob.BatchBlob{Digest: other.Digest, Content: other.Content[:5]}, catalog.ErrInvalid},
		"too long":      {blob.BatchBlob{Digest: other.Digest, Content: bytes.Repeat(other.Content, 2)}, catalog.ErrInvalid},
		"not listed":    {blob.BatchBlob{Digest: sha256.Sum256([]byte("x")), Content: []byte("x")}, catalog.ErrNotFound},
	} {
		body := tt.second.Append(good.Append(nil))
		_, err := client.SendBatch(t.Context(), opened.Package, blob.Raw, api.PartBody{Reader: bytes.NewReader(body), Size: int64(len(body))})
		if !errors.Is(err, tt.want) {
			t.Errorf("%s: error %v, want %v", name, err, tt.want)
		}
	}
	committed, err := client.Commit(t.Context(), opened.Package, api.CommitRequest{Files: len(blobs)})
	if err != nil || len(committed.Lacking) != len(blobs) {
		t.Errorf("Commit = %+v, %v, want both blobs lacking", committed, err)
	}
}
