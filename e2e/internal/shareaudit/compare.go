package shareaudit

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// A Comparison compares shares with one node's responses.
type Comparison struct {
	Client  *http.Client
	URL     string
	Extract func(cabinet []byte) ([]byte, error)
}

// Compare returns nil if an SMB client gets the same as an HTTP client for each request, and the share in dir has no other files than
// HTTP serves. It also returns how many of the requests are served.
func (c Comparison) Compare(ctx context.Context, dir string, requests []Request) (served int, _ error) {
	var errs []error
	for _, r := range requests {
		found, err := c.compareFile(ctx, r, openLikeSamba(dir, r))
		errs = append(errs, err)
		if found {
			served++
		}
	}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		parts := strings.Split(name, "/")
		switch {
		case err != nil || e.IsDir() || parts[0] == "000Admin" || name == "pingme.txt" || name == ".symkeep-share":
			return err
		case len(parts) != 3:
			errs = append(errs, fmt.Errorf("%s does not belong on a share", name))
		case e.Name() == "refs.ptr" && openLikeSamba(dir, Request{parts[0], parts[1]}) == "":
			errs = append(errs, fmt.Errorf("%s has no file beside it", name))
		case e.Name() != "refs.ptr":
			_, err := c.compareFile(ctx, Request{parts[0], parts[1]}, filepath.Join(dir, name))
			errs = append(errs, err)
		}
		return nil
	})
	return served, errors.Join(append(errs, err)...)
}

// CompareExact is for a case-sensitive client of an uncompressed share. It returns nil if that gets the same as an HTTP client.
func (c Comparison) CompareExact(ctx context.Context, dir string, r Request) error {
	file := filepath.Join(dir, r.Name, r.ID, r.Name)
	if _, err := os.Stat(file); err != nil {
		file = ""
	}
	_, err := c.compareFile(ctx, r, file)
	return err
}

// compareFile compares a response with a file of the share, which is "" if there is none.
func (c Comparison) compareFile(ctx context.Context, r Request, file string) (served bool, _ error) {
	want, err := c.get(ctx, r)
	switch {
	case err != nil || want == nil && file == "":
		return false, err
	case file == "":
		return true, fmt.Errorf("%s/%s is served, but is missing from the share", r.Name, r.ID)
	case want == nil:
		return false, fmt.Errorf("%s is on the share, but is not served", file)
	}
	got, err := os.ReadFile(file)
	if err == nil && strings.HasSuffix(file, "_") {
		got, err = c.Extract(got)
	}
	if err != nil {
		return true, fmt.Errorf("%s: %w", file, err)
	}
	if !bytes.Equal(got, want) {
		return true, fmt.Errorf("%s has %d bytes, which differ from the %d that are served", file, len(got), len(want))
	}
	return true, nil
}

// get returns nil for a miss.
func (c Comparison) get(ctx context.Context, r Request) ([]byte, error) {
	name := url.PathEscape(r.Name)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.URL+"/"+path.Join(name, r.ID, name), nil)
	if err != nil {
		return nil, err
	}
	resp, err := c.Client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	switch resp.StatusCode {
	case http.StatusOK:
		return body, err
	case http.StatusNotFound:
		return nil, nil
	}
	return nil, fmt.Errorf("GET %s: %s", req.URL, resp.Status)
}

// openLikeSamba returns the file that SymSrv reads through Samba, or "". SymSrv tries the uncompressed file first.
func openLikeSamba(dir string, r Request) string {
	folder := resolve(resolve(dir, r.Name), r.ID)
	if file := resolve(folder, r.Name); file != "" {
		return file
	}
	return resolve(folder, r.Name[:len(r.Name)-1]+"_")
}

// resolve returns the entry of dir with the exact name, or else the first one that differs only in case, or "".
func resolve(dir, name string) string {
	entries, _ := os.ReadDir(dir) // a missing directory has no entries
	at := slices.IndexFunc(entries, func(e fs.DirEntry) bool { return e.Name() == name })
	if at < 0 {
		at = slices.IndexFunc(entries, func(e fs.DirEntry) bool { return strings.EqualFold(e.Name(), name) })
	}
	if at < 0 {
		return ""
	}
	return filepath.Join(dir, entries[at].Name())
}
