package partstest

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"syscall"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/api/upload"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/raftfsm"
)

// Open opens a package and lists files in it.
func (s *Server) Open(key string, files ...File) catalog.PackageID {
	s.T.Helper()
	return s.OpenAs(api.OpenRequest{IdempotencyKey: key, Product: "app", Version: "1"}, files...)
}

// OpenAs is Open for any request.
func (s *Server) OpenAs(req api.OpenRequest, files ...File) catalog.PackageID {
	s.T.Helper()
	time.Sleep(time.Millisecond) // the ids of packages that are opened in the same millisecond have a random order
	r, err := s.API.Open(s.T.Context(), req)
	if err != nil {
		s.T.Fatalf("open: %v", err)
	}
	var entries []api.FileEntry
	for _, f := range files {
		entries = append(entries, f.Entry())
	}
	if _, err := s.API.AddFiles(s.T.Context(), r.Package, api.AddFilesRequest{Files: entries}); err != nil {
		s.T.Fatalf("add files: %v", err)
	}
	return r.Package
}

// Upload sends the raw bytes of a file. A connection is reset when the answer, that the
// blob is held, comes while the body is on its way.
func (s *Server) Upload(id catalog.PackageID, f File) error {
	for {
		_, err := s.API.Upload(s.T.Context(), id, f.Digest(), 0, int64(len(f.Bytes)), bytes.NewReader(f.Bytes))
		if !errors.Is(err, syscall.ECONNRESET) && !errors.Is(err, syscall.EPIPE) {
			return err
		}
	}
}

// Commit uploads the files of an open package and commits it.
func (s *Server) Commit(id catalog.PackageID, files ...File) {
	s.T.Helper()
	for _, f := range files {
		if err := s.Upload(id, f); err != nil {
			s.T.Fatalf("upload of %s: %v", f.Path, err)
		}
	}
	r, err := s.API.Commit(s.T.Context(), id, api.CommitRequest{Files: len(files)})
	if err != nil || len(r.Lacking) > 0 {
		s.T.Fatalf("commit = %+v, %v", r, err)
	}
}

// Await waits until the package is in one of its last states.
func (s *Server) Await(id catalog.PackageID) api.PackageStatus {
	s.T.Helper()
	var st api.PackageStatus
	for end := time.Now().Add(time.Minute); time.Now().Before(end); {
		var err error
		if st, err = s.API.Package(s.T.Context(), id, 5*time.Second); err != nil {
			s.T.Fatalf("package %s: %v", id, err)
		}
		if st.State != catalog.StateOpen && st.State != catalog.StateCommitted {
			return st
		}
	}
	s.T.Fatalf("package %s is still %s", id, st.State)
	return st
}

// Push takes a package to a good verdict.
func (s *Server) Push(key string, files ...File) catalog.PackageID {
	s.T.Helper()
	return s.Finish(s.Open(key, files...), files...)
}

// Finish takes an open package to a good verdict.
func (s *Server) Finish(id catalog.PackageID, files ...File) catalog.PackageID {
	s.T.Helper()
	s.Commit(id, files...)
	if st := s.Await(id); st.State != catalog.StateGood || !st.Visible {
		s.T.Fatalf("package %s is %s, visible %t (%s), want good and visible", id, st.State, st.Visible, st.Reason)
	}
	return id
}

// PushBuild is push for a package with its own version and labels.
func (s *Server) PushBuild(version string, labels map[string]string, files ...File) catalog.PackageID {
	s.T.Helper()
	return s.Finish(s.OpenAs(api.OpenRequest{IdempotencyKey: version, Product: "app", Version: version, Labels: labels}, files...), files...)
}

// PushWith pushes a file with a token for some products. It returns the package, and the findings about the file.
func (s *Server) PushWith(limit catalog.Limit, product, version string, f File) (catalog.Package, string) {
	s.T.Helper()
	time.Sleep(time.Millisecond) // so that ids are in the order of the pushes
	_, token := s.AddToken(access.API, catalog.Grant{Role: catalog.RolePusher, Products: limit})
	ctx := access.WithCaller(s.T.Context(), access.Caller{Token: token})
	r, err := s.Ingester.OpenPackage(ctx, api.OpenRequest{IdempotencyKey: product + version, Product: product, Version: version})
	if err == nil {
		packed := gzipOf(f.Bytes)
		_, err = s.Ingester.AddArchive(ctx, upload.Archive{Package: r.Package, Name: f.Path + ".gz", Size: int64(packed.Len())}, packed)
	}
	if err != nil {
		s.T.Fatal(err)
	}
	s.Commit(r.Package, f)
	s.Await(r.Package)
	p, packageErr := s.FSM.Package(r.Package)
	file, fileErr := s.FSM.File(r.Package, 0)
	if err := errors.Join(packageErr, fileErr); err != nil {
		s.T.Fatal(err)
	}
	return p, fmt.Sprint(file.Findings)
}

func gzipOf(b []byte) *bytes.Buffer {
	var archive bytes.Buffer
	z := gzip.NewWriter(&archive)
	_, _ = z.Write(b) // a buffer cannot fail
	z.Close()
	return &archive
}

// PutArchive sends an archive as curl does.
func (s *Server) PutArchive(id catalog.PackageID, name string, body []byte) (api.ArchiveResponse, error) {
	s.T.Helper()
	req, err := http.NewRequestWithContext(s.T.Context(), "PUT", fmt.Sprintf("%s/api/v1/packages/%s/archives/%s", s.API.Base(), id, name), bytes.NewReader(body))
	if err != nil {
		s.T.Fatal(err)
	}
	req.Header.Set("Expect", "100-continue")
	resp, err := s.Web.Do(req)
	if err != nil {
		s.T.Fatal(err)
	}
	defer resp.Body.Close()
	var out api.ArchiveResponse
	answer := struct {
		*api.ArchiveResponse
		Error *api.Error `json:"error"`
	}{ArchiveResponse: &out}
	if err := json.NewDecoder(resp.Body).Decode(&answer); err != nil {
		s.T.Fatal(err)
	}
	if answer.Error != nil {
		return out, answer.Error
	}
	return out, nil
}

// AddToken stores a token and returns its secret and row.
func (s *Server) AddToken(kind access.Kind, g catalog.Grant) (string, catalog.Token) {
	s.T.Helper()
	secret := access.NewSecret(kind)
	row := catalog.Token{Hash: access.Hash(secret), Debugger: kind == access.Debugger, Grant: g, Label: "test", Created: time.Now().UTC()}
	if _, err := s.Cluster.Propose(s.T.Context(), raftfsm.PutToken{Token: row}); err != nil {
		s.T.Fatal(err)
	}
	return secret, row
}
