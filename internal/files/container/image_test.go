package container_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/files/container"
	"symkeep/internal/files/container/containertest"
)

type (
	entry = containertest.Entry
	layer = []entry
)

func imageFiles(t *testing.T, archive string) map[string]string {
	t.Helper()
	members, err := walk("app.tar", []byte(archive), container.DefaultLimits())
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for _, m := range members {
		if _, twice := files[m.path]; twice {
			t.Errorf("%s was visited twice", m.path)
		}
		files[m.path] = m.body
	}
	return files
}

func TestImageLayers(t *testing.T) {
	layers := []layer{
		{
			{Name: "bin/kept", Body: "1"}, {Name: "bin/replaced", Body: "1"}, {Name: "bin/deleted", Body: "1"}, {Name: "bin/now-a-link", Body: "1"},
			{Name: "bin/perl", Body: "perl"}, {Name: "bin/perl5", HardLink: "bin/perl"}, {Name: "bin/perl5.40", HardLink: "bin/perl"},
			{Name: "build/deep/secret", Body: "1"}, {Name: "opaque/old", Body: "1"}, {Name: "now-a-dir", Body: "1"}, {Name: "lib/old", Body: "1"},
		},
		{},
		{
			{Name: "./bin/"}, {Name: "./bin/replaced", Body: "2"}, {Name: "bin/.wh.deleted"}, {Name: "bin/now-a-link", Symlink: "kept"},
			{Name: "bin/.wh.perl"}, {Name: ".wh.build"}, {Name: "opaque/new", Body: "2"}, {Name: "opaque/.wh..wh..opq"},
			{Name: "now-a-dir/"}, {Name: "lib", Symlink: "usr/lib"},
		},
	}
	want := map[string]string{"bin/kept": "1", "bin/replaced": "2", "bin/perl5": "perl", "bin/perl5.40": "perl", "opaque/new": "2"}
	for format, archive := range map[string]string{"Docker": containertest.DockerArchive(layers...), "OCI": containertest.OCIArchive(layers...)} {
		if got := imageFiles(t, archive); !maps.Equal(got, want) {
			t.Errorf("%s: files = %v, want %v", format, got, want)
		}
	}
}

// TestRandomImages compares the walk with applying the layers from the bottom up.
func TestRandomImages(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		var layers []layer
		files := map[string]string{}
		for no := range 1 + random.IntN(4) {
			changes := randomLayer(random, fmt.Sprint(no))
			layers = append(layers, changes)
			applyLayer(files, changes)
		}
		if got := imageFiles(t, containertest.DockerArchive(layers...)); !maps.Equal(got, files) {
			t.Fatalf("layers %+v: files = %v, want %v", layers, got, files)
		}
	}
}

// randomLayer returns changes that don't overlap, each after its directory.
func randomLayer(random *rand.Rand, body string) (changes layer) {
	var fill func(dir string, depth int)
	fill = func(dir string, depth int) {
		for _, name := range []string{"a", "b"} {
			switch choice := random.IntN(7); {
			case choice == 0:
				changes = append(changes, entry{Name: dir + name, Body: body})
			case choice == 1:
				changes = append(changes, entry{Name: dir + ".wh." + name})
			case choice == 2:
				changes = append(changes, entry{Name: dir + name, Symlink: "x"})
			case choice < 6 && depth < 2:
				changes = append(changes, entry{Name: dir + name + "/"})
				fill(dir+name+"/", depth+1)
			}
		}
		if random.IntN(8) == 0 {
			changes = append(changes, entry{Name: dir + ".wh..wh..opq"})
		}
	}
	fill("", 0)
	return changes
}

func applyLayer(files map[string]string, changes layer) {
	for _, e := range changes {
		dir, base := path.Split(e.Name)
		removed := dir + strings.TrimPrefix(base, ".wh.")
		maps.DeleteFunc(files, func(name, _ string) bool {
			switch base {
			case "":
				return name+"/" == dir
			case ".wh..wh..opq":
				return strings.HasPrefix(name, dir)
			}
			return name == removed || strings.HasPrefix(name, removed+"/")
		})
	}
	for _, e := range changes {
		if e.Body != "" {
			files[e.Name] = e.Body
		}
	}
}

// Docker's containerd store lists platforms that it hasn't pulled, and BuildKit adds attestations.
func TestImageIndex(t *testing.T) {
	const index, manifest = "application/vnd.oci.image.index.v1+json", "application/vnd.oci.image.manifest.v1+json"
	var l, elsewhere containertest.OCILayout
	attestation := l.Add(manifest, `{"layers":[`+l.Add("application/vnd.in-toto+json", "{}", "")+`]}`, "")
	listed := []string{
		l.AddImage("amd64", layer{{Name: "app", Body: "x64"}}), l.AddImage("arm64", layer{{Name: "app", Body: "arm"}}),
		elsewhere.AddImage("s390x", layer{{Name: "app", Body: "z"}}), attestation,
	}
	inner := l.Add(index, `{"manifests":[`+strings.Join(listed, ",")+`]}`, "")
	want := map[string]string{"linux-amd64/app": "x64", "linux-arm64/app": "arm"}
	if got := imageFiles(t, l.Archive(inner, inner)); !maps.Equal(got, want) {
		t.Errorf("files = %v, want %v", got, want)
	}
}

// TestPartialArchives has the faults of `docker save`: an index that omits images, and platforms without layers.
func TestPartialArchives(t *testing.T) {
	var l containertest.OCILayout
	base := layer{{Name: "base", Body: "0"}}
	web := l.AddImage("amd64", base, layer{{Name: "web", Body: "1"}})
	arm := l.AddImage("arm64", base, layer{{Name: "arm", Body: "2"}}, layer{{Name: "more", Body: "3"}})
	worker := l.AddImage("amd64", layer{{Name: "worker", Body: "4"}})
	const armLayer, moreLayer, workerLayer, workerManifest = 4, 5, 7, 8 // in l.Blobs
	dockerList := entry{Name: "manifest.json", Body: fmt.Sprintf(`[{"Layers":[%q]}]`, l.Blobs[workerLayer].Name)}
	without := func(missing ...int) *containertest.OCILayout {
		var rest containertest.OCILayout
		for i, blob := range l.Blobs {
			if !slices.Contains(missing, i) {
				rest.Blobs = append(rest.Blobs, blob)
			}
		}
		return &rest
	}
	withList := containertest.OCILayout{Blobs: append(without().Blobs, dockerList)}
	for name, tt := range map[string]struct {
		archive string
		want    []string // nil for a corrupt archive
	}{
		"only in manifest.json":      {withList.Archive(web), []string{"image-2/worker", "linux-amd64/base", "linux-amd64/web"}},
		"in both lists":              {withList.Archive(worker), []string{"worker"}},
		"empty index":                {withList.Archive(), []string{"worker"}},
		"platform without layers":    {without(armLayer, moreLayer).Archive(web, arm), []string{"base", "web"}},
		"platform lacks one layer":   {without(moreLayer).Archive(web, arm), nil},
		"second image has no layers": {without(workerLayer).Archive(web, worker), nil},
		"second image is missing":    {without(workerManifest).Archive(web, worker), nil},
	} {
		t.Run(name, func(t *testing.T) {
			if tt.want == nil {
				if _, err := walk("app.tar", []byte(tt.archive), container.DefaultLimits()); !errors.Is(err, container.ErrDamaged) {
					t.Errorf("error = %v, want a corrupt archive", err)
				}
			} else if got := slices.Sorted(maps.Keys(imageFiles(t, tt.archive))); !slices.Equal(got, tt.want) {
				t.Errorf("files = %v, want %v", got, tt.want)
			}
		})
	}
}

func TestDockerArchiveWithTwoImages(t *testing.T) {
	first, second := fmt.Sprintf("%064x/layer.tar", 1), fmt.Sprintf("%064x/layer.tar", 2)
	archive := containertest.Tar(
		entry{Name: first, Body: containertest.Tar(entry{Name: "app", Body: "1"})}, entry{Name: second, Symlink: "../" + first},
		entry{Name: "manifest.json", Body: fmt.Sprintf(`[{"Layers":[%q]},{"Layers":[%q]}]`, first, second)},
	)
	want := map[string]string{"image-1/app": "1", "image-2/app": "1"}
	if got := imageFiles(t, archive); !maps.Equal(got, want) {
		t.Errorf("files = %v, want %v", got, want)
	}
}

func TestTarsThatAreNoImages(t *testing.T) {
	for _, want := range []map[string]string{{"manifest.json": "{}", "zapp": "1"}, {fmt.Sprintf("%064x", 1): "1"}} {
		var entries []entry
		for name, body := range want {
			entries = append(entries, entry{Name: name, Body: body})
		}
		if got := imageFiles(t, containertest.Tar(entries...)); !maps.Equal(got, want) {
			t.Errorf("files = %v, want %v", got, want)
		}
	}
}

func TestCorruptImages(t *testing.T) {
	var l containertest.OCILayout
	image := l.AddImage("amd64", layer{{Name: "a", Body: "1"}}, layer{{Name: "b", Body: "2"}})
	whole := l.Archive(image)
	withoutLayer := containertest.OCILayout{Blobs: l.Blobs[1:]}
	withoutManifest := containertest.OCILayout{Blobs: l.Blobs[:2]}
	for want, archive := range map[string]string{
		"unexpected EOF":        whole[:len(whole)-1500],
		"is missing":            withoutLayer.Archive(image),
		"none of the images":    l.Archive(),
		"the manifest":          withoutManifest.Archive(image),
		"index.json is missing": containertest.Tar(append(l.Blobs, entry{Name: "oci-layout", Body: "{}"})...),
		"index.json: invalid":   l.Archive("?"),
	} {
		_, err := walk("app.tar", []byte(archive), container.DefaultLimits())
		if !errors.Is(err, container.ErrDamaged) || !strings.Contains(err.Error(), want) {
			t.Errorf("error = %v, want one with %q", err, want)
		}
	}
}

func TestLargeImageManifest(t *testing.T) {
	var l containertest.OCILayout
	index := strings.Repeat(" ", 4<<20) + `{"manifests":[` + l.AddImage("amd64", layer{{Name: "a", Body: "1"}}) + "]}"
	archive := containertest.Tar(append(l.Blobs, entry{Name: "oci-layout", Body: "{}"}, entry{Name: "index.json", Body: index})...)
	_, err := walk("app.tar", []byte(archive), container.DefaultLimits())
	if limit, ok := errors.AsType[*container.LimitError](err); !ok || limit.Max != 4<<20 {
		t.Errorf("error = %v, want one that names the limit of 4 MiB", err)
	}
}

func FuzzImage(f *testing.F) {
	layers := []layer{{{Name: "a/b", Body: "1"}, {Name: "c", HardLink: "a/b"}}, {{Name: ".wh.a"}}}
	f.Add([]byte(containertest.DockerArchive(layers...)))
	f.Add([]byte(containertest.OCIArchive(layers...)))
	fuzz(f, "a.tar")
}
