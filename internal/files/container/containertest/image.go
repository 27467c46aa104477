package containertest

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"strings"
)

// These builders follow the OCI Image Format Specification 1.1 and the Docker Image Specification 1.3.

// An Entry is a member of a tar. A name that ends with a slash is a directory.
type Entry struct {
	Name, Body string
	HardLink   string
	Symlink    string
}

// Tar returns an archive with the entries in the given order.
func Tar(entries ...Entry) string {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, e := range entries {
		h := &tar.Header{Name: e.Name, Typeflag: tar.TypeReg, Mode: 0o644, Size: int64(len(e.Body))}
		switch {
		case e.HardLink != "":
			h.Typeflag, h.Linkname = tar.TypeLink, e.HardLink
		case e.Symlink != "":
			h.Typeflag, h.Linkname = tar.TypeSymlink, e.Symlink
		case strings.HasSuffix(e.Name, "/"):
			h.Typeflag = tar.TypeDir
		}
		mustWork(w.WriteHeader(h))
		_, err := w.Write([]byte(e.Body))
		mustWork(err)
	}
	mustWork(w.Close())
	return b.String()
}

// Gzip compresses a text.
func Gzip(text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, err := w.Write([]byte(text))
	mustWork(err)
	mustWork(w.Close())
	return b.String()
}

func mustWork(err error) {
	if err != nil {
		panic(err)
	}
}

// DockerArchive returns an image as Docker 24 and older save it. The lowest layer is first.
func DockerArchive(layers ...[]Entry) string {
	var members []Entry
	var names []string
	for i, entries := range layers {
		name := fmt.Sprintf("%064x/layer.tar", i)
		members, names = append(members, Entry{Name: name, Body: Tar(entries...)}), append(names, `"`+name+`"`)
	}
	return Tar(append(members, Entry{Name: "manifest.json", Body: `[{"Layers":[` + strings.Join(names, ",") + `]}]`})...)
}

// An OCILayout collects the blobs of an OCI archive.
type OCILayout struct{ Blobs []Entry }

// Add adds a blob, and returns its descriptor. more has further fields, each after a comma.
func (l *OCILayout) Add(mediaType, body, more string) string {
	sum := sha256.Sum256([]byte(body))
	l.Blobs = append(l.Blobs, Entry{Name: fmt.Sprintf("blobs/sha256/%x", sum), Body: body})
	return fmt.Sprintf(`{"mediaType":%q,"digest":"sha256:%x","size":%d%s}`, mediaType, sum, len(body), more)
}

// AddImage adds an image with compressed layers, and returns the descriptor of its manifest.
func (l *OCILayout) AddImage(arch string, layers ...[]Entry) string {
	var listed []string
	for _, entries := range layers {
		listed = append(listed, l.Add("application/vnd.oci.image.layer.v1.tar+gzip", Gzip(Tar(entries...)), ""))
	}
	platform := fmt.Sprintf(`,"platform":{"os":"linux","architecture":%q}`, arch)
	return l.Add("application/vnd.oci.image.manifest.v1+json", `{"layers":[`+strings.Join(listed, ",")+`]}`, platform)
}

// Archive returns the archive whose index lists some descriptors.
func (l *OCILayout) Archive(manifests ...string) string {
	index := Entry{Name: "index.json", Body: `{"manifests":[` + strings.Join(manifests, ",") + `]}`}
	return Tar(append([]Entry{{Name: "oci-layout", Body: `{"imageLayoutVersion":"1.0.0"}`}, index}, l.Blobs...)...)
}

// OCIArchive returns an OCI archive with one image.
func OCIArchive(layers ...[]Entry) string {
	var l OCILayout
	return l.Archive(l.AddImage("amd64", layers...))
}
