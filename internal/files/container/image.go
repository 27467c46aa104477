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
	index    string              // the member that lists it, if that is an OCI index
}

// A partialImage is listed in an index, but the archive lacks its manifest or some of its layers.
type partialImage struct {
	index    string // the member that lists it
	platform string
	layers   []*io.SectionReader // that the archive has
	err      error               // says what is missing
}

// An imageArchive gives random access to the members of a tar.
type imageArchive struct {
	name  string
	files map[string]*io.SectionReader
	links map[string]string // Docker stores a repeated layer as a symbolic link

	images    []image
	manifests map[string]bool // that were read
	configs   map[string]bool // of the images that the index lists, by member name
	partial   []partialImage
}

// findImages returns the images in a tar, or nil if it is not an image archive.
func (w *walk) findImages() ([]image, error) {
	a, err := w.indexTar()
	if err != nil {
		return nil, err
	}
	switch {
	case a.files[oci.ImageLayoutFile] != nil && a.files[oci.ImageIndexFile] != nil:
		err = a.addLayout()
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
	a.configs = map[string]bool{}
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
		if len(a.images) > maxImages {
			break // the caller refuses it
		}
		if a.configs[memberPath(entry.Config)] || a.isInIndex(entry.Layers) {
			continue
		}
		if _, err := a.add(image{}, entry.Layers); err != nil {
			return err
		}
	}
	return nil
}

// isInIndex reports whether index.json lists an image with these layers.
func (a *imageArchive) isInIndex(layers []string) bool {
	isLayer := func(layer *io.SectionReader, name string) bool { return layer == a.open(name) }
	return slices.ContainsFunc(a.images, func(img image) bool { return img.index != "" && slices.EqualFunc(img.layers, layers, isLayer) })
}

// An ociManifest is an index, which lists manifests, or the manifest of an image, which lists layers.
type ociManifest struct {
	Manifests []oci.Descriptor `json:"manifests"`
	Config    oci.Descriptor   `json:"config"`
	Layers    []oci.Descriptor `json:"layers"`
}

func blobName(d oci.Descriptor) string {
	return path.Join(oci.ImageBlobsDir, strings.Replace(string(d.Digest), ":", "/", 1))
}

// addLayout adds the images of index.json, and those that Docker lists only in manifest.json.
func (a *imageArchive) addLayout() error {
	if err := a.addManifest(oci.ImageIndexFile, image{}, 0); err != nil {
		return err
	}
	if a.files[dockerManifest] != nil {
		if err := a.addDockerImages(); err != nil {
			return err
		}
	}
	if len(a.images) > maxImages {
		return nil // the caller refuses it
	}
	for _, p := range a.partial {
		if !a.isUnsavedPlatform(p) {
			return p.err
		}
	}
	if len(a.images) == 0 {
		return damaged("%s: it contains none of the images that %s lists", a.name, oci.ImageIndexFile)
	}
	return nil
}

// isUnsavedPlatform reports whether an image is one more platform of a complete image, and has no layers of its own. Docker lists all
// platforms of an image, and saves those that it has pulled.
func (a *imageArchive) isUnsavedPlatform(p partialImage) bool {
	hasSibling := false
	for _, complete := range a.images {
		if complete.index == p.index && complete.platform == p.platform && p.index == oci.ImageIndexFile {
			return false // that file lists different images
		}
		hasSibling = hasSibling || complete.index == p.index
		p.layers = slices.DeleteFunc(p.layers, func(layer *io.SectionReader) bool { return slices.Contains(complete.layers, layer) })
	}
	return p.platform != "" && hasSibling && len(p.layers) == 0
}

// addManifest adds the image that a manifest describes, or the images that an index lists. listed has what the index says about it.
func (a *imageArchive) addManifest(name string, listed image, depth int) error {
	if depth > maxIndexDepth {
		return &LimitError{"levels of image indexes", maxIndexDepth, int64(depth)}
	}
	if a.manifests[name] { // an image with several tags
		return nil
	}
	a.manifests[name] = true
	if a.open(name) == nil {
		err := damaged("%s: the manifest %.100s is missing", a.name, name)
		a.partial = append(a.partial, partialImage{listed.index, listed.platform, nil, err})
		return nil
	}
	m, err := readJSON[ociManifest](a, name)
	if err != nil {
		return err
	}
	for _, d := range m.Manifests {
		if d.ArtifactType != "" && a.open(blobName(d)) == nil { // such as a signature
			continue
		}
		if err := a.addManifest(blobName(d), image{index: name, platform: platformName(d.Platform)}, depth+1); err != nil {
			return err
		}
	}
	var layers []string
	for _, d := range m.Layers {
		isFileSystem := strings.Contains(d.MediaType, ".tar")        // unlike an attestation
		isElsewhere := len(d.URLs) > 0 && a.open(blobName(d)) == nil // a base layer of Windows
		if isFileSystem && !isElsewhere {
			layers = append(layers, blobName(d))
		}
	}
	if present, err := a.add(listed, layers); err != nil {
		a.partial = append(a.partial, partialImage{listed.index, listed.platform, present, err})
	} else if len(layers) > 0 {
		a.configs[blobName(m.Config)] = true
	}
	return nil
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
	_, err := a.add(image{}, blobs)
	return err
}

// add adds an image, unless it has no layers. If some are missing, it returns the others and an error.
func (a *imageArchive) add(found image, layers []string) (present []*io.SectionReader, err error) {
	for _, name := range layers {
		if layer := a.open(name); layer != nil {
			found.layers = append(found.layers, layer)
		} else if err == nil {
			err = damaged("%s: the layer %.100s is missing", a.name, name)
		}
	}
	if err == nil && len(found.layers) > 0 {
		a.images = append(a.images, found)
	}
	return found.layers, err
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
