package container

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	oci "github.com/opencontainers/image-spec/specs-go/v1"

	"bufio"

	"symkeep/internal/sys/lazyre"
)

// This file finds the images in the output of `docker save`, or in an OCI archive. image_layers.go visits their files.
//
// Sources: the OCI Image Format Specification 1.1 ("Image Layout", "Image Index" and "Image Manifest"), and the Docker Image
// Specification 1.3 ("Combined Image JSON + Filesystem Changeset Format").

const (
	dockerManifest  = "manifest.json"
	maxManifestSize = 4 << 20 // the limit of registries
	maxIndexDepth   = 4       // of indexes that list other indexes
	maxImages       = 64      // in one archive
)

// imageLists are the members that image archives have beside their blobs. Other archives may have them too.
var imageLists = []string{dockerManifest, oci.ImageIndexFile, oci.ImageLayoutFile, "repositories", "config.json"}

// imageBlob matches the names that Docker, Podman, Buildah, crane, Kaniko and Jib give to layers and configurations.
var imageBlob = lazyre.New(`^(?:blobs/sha\d+/|sha256:)?[0-9a-f]{64,}(?:\.json|\.tar|\.tar\.gz|/layer\.tar|/json|/VERSION)?$`)

// mayBeImage reports whether the first members of a tar suggest an image archive. It consumes nothing.
func mayBeImage(r *bufio.Reader) bool {
	head, _ := r.Peek(r.Size()) // less of a shorter stream
	t := tar.NewReader(bytes.NewReader(head))
	for {
		h, err := t.Next()
		if err != nil {
			return false
		}
		if name := memberPath(h.Name); h.Typeflag == tar.TypeReg && !slices.Contains(imageLists, name) {
			return imageBlob().MatchString(name)
		}
	}
}

// An image is one file system in an archive.
type image struct {
	platform string              // such as linux-arm64; may be empty
	layers   []*io.SectionReader // the lowest first
}

// An imageArchive gives random access to the members of a tar.
type imageArchive struct {
	name  string
	files map[string]*io.SectionReader
	links map[string]string // Docker stores a repeated layer as a symbolic link

	images    []image
	manifests map[string]bool // that were read
}

// findImages returns the images in a tar, or nil if it is not an image archive.
func (w *walk) findImages() ([]image, error) {
	a, err := w.indexTar()
	if err != nil {
		return nil, err
	}
	switch {
	case a.files[oci.ImageLayoutFile] != nil && a.files[oci.ImageIndexFile] != nil:
		err = a.addManifest(oci.ImageIndexFile, "", 0)
	case a.files[dockerManifest] != nil:
		err = a.addDockerImages()
	case a.files[oci.ImageLayoutFile] != nil:
		err = a.addOnlyLayer()
	}
	if len(a.images) > maxImages {
		return nil, &LimitError{"images in the archive", maxImages, int64(len(a.images))}
	}
	return a.images, err
}

func (w *walk) indexTar() (*imageArchive, error) {
	a := &imageArchive{name: w.name, files: map[string]*io.SectionReader{}, links: map[string]string{}, manifests: map[string]bool{}}
	in := w.section(0)
	t := tar.NewReader(in) // it seeks from header to header
	for {
		h, err := t.Next()
		if errors.Is(err, io.EOF) {
			return a, nil
		}
		if err != nil {
			return nil, w.fault("%s: tar: %v", w.name, err)
		}
		name := memberPath(h.Name)
		if err := errors.Join(w.budget.member(), w.budget.Name(name+h.Linkname)); err != nil {
			return nil, err
		}
		switch h.Typeflag {
		case tar.TypeReg:
			offset, _ := in.Seek(0, io.SeekCurrent) // this cannot fail
			a.files[name] = io.NewSectionReader(w.in, offset, h.Size)
		case tar.TypeSymlink:
			a.links[name] = path.Join(path.Dir(name), h.Linkname)
		case tar.TypeLink:
			a.links[name] = memberPath(h.Linkname)
		}
	}
}

// open returns a member, or nil.
func (a *imageArchive) open(name string) *io.SectionReader {
	name = memberPath(name)
	if target, isLink := a.links[name]; isLink {
		name = target
	}
	return a.files[name]
}

// readJSON decodes a member that exists.
func readJSON[T ociManifest | []dockerImage](a *imageArchive, name string) (value T, _ error) {
	size := a.open(name).Size()
	if size > maxManifestSize {
		return value, &LimitError{"bytes in an image manifest", maxManifestSize, size}
	}
	r := io.NewSectionReader(a.open(name), 0, size)
	if err := json.NewDecoder(r).Decode(&value); err != nil {
		return value, damaged("%s: %s: %v", a.name, name, err)
	}
	return value, nil
}

// A dockerImage is an entry of manifest.json.
type dockerImage struct {
	Config string
	Layers []string
}

func (a *imageArchive) addDockerImages() error {
	listed, err := readJSON[[]dockerImage](a, dockerManifest)
	if err != nil {
		return err
	}
	for _, entry := range listed {
		if err := a.add("", entry.Layers); err != nil {
			return err
		}
	}
	return nil
}

// An ociManifest is an index, which lists manifests, or the manifest of an image, which lists layers.
type ociManifest struct {
	Manifests []oci.Descriptor `json:"manifests"`
	Layers    []oci.Descriptor `json:"layers"`
}

func blobName(d oci.Descriptor) string {
	return path.Join(oci.ImageBlobsDir, strings.Replace(string(d.Digest), ":", "/", 1))
}

// addManifest adds the image that a manifest describes, or the images that an index lists.
func (a *imageArchive) addManifest(name, platform string, depth int) error {
	if depth > maxIndexDepth {
		return &LimitError{"levels of image indexes", maxIndexDepth, int64(depth)}
	}
	if a.manifests[name] { // an image with several tags
		return nil
	}
	a.manifests[name] = true
	m, err := readJSON[ociManifest](a, name)
	if err != nil {
		return err
	}
	for _, d := range m.Manifests {
		if a.open(blobName(d)) == nil { // Docker lists all platforms of an image, and saves those that it has pulled
			continue
		}
		if err := a.addManifest(blobName(d), platformName(d.Platform), depth+1); err != nil {
			return err
		}
	}
	if depth == 0 && len(a.images) == 0 {
		return damaged("%s: it contains none of the images that %s lists", a.name, name)
	}
	var layers []string
	for _, d := range m.Layers {
		isFileSystem := strings.Contains(d.MediaType, ".tar")        // unlike an attestation
		isElsewhere := len(d.URLs) > 0 && a.open(blobName(d)) == nil // a base layer of Windows
		if isFileSystem && !isElsewhere {
			layers = append(layers, blobName(d))
		}
	}
	return a.add(platform, layers)
}

var notInPlatform = lazyre.New(`[^\w.]+`)

func platformName(p *oci.Platform) string {
	if p == nil {
		return ""
	}
	name := notInPlatform().ReplaceAllString(p.OS+" "+p.Architecture+" "+p.Variant, "-")
	return strings.Trim(name, "-.")
}

// addOnlyLayer reads an OCI archive without an index, which works only if there are no layers to put in order.
func (a *imageArchive) addOnlyLayer() error {
	var blobs []string
	for name := range a.files {
		if imageBlob().MatchString(name) {
			blobs = append(blobs, name)
		}
	}
	if len(blobs) != 1 {
		return damaged("%s: %s is missing, so the order of the image's layers is unknown", a.name, oci.ImageIndexFile)
	}
	return a.add("", blobs)
}

// add adds an image, unless it has no layers.
func (a *imageArchive) add(platform string, layers []string) error {
	found := image{platform: platform}
	for _, name := range layers {
		layer := a.open(name)
		if layer == nil {
			return damaged("%s: the layer %.100s is missing", a.name, name)
		}
		found.layers = append(found.layers, layer)
	}
	if len(found.layers) > 0 {
		a.images = append(a.images, found)
	}
	return nil
}

// imageDirs returns the directory below which each image's files are visited. A single image needs none.
func imageDirs(images []image) []string {
	if len(images) == 1 {
		return []string{""}
	}
	var dirs []string
	for i, img := range images {
		dir := img.platform + "/"
		if img.platform == "" || slices.Contains(dirs, dir) {
			dir = fmt.Sprintf("image-%d/", i+1)
		}
		dirs = append(dirs, dir)
	}
	return dirs
}
