package distro

import (
	"bufio"
	"crypto"
	"encoding/hex"
	"encoding/json"
	"io"
	"os"
	"strings"

	"github.com/klauspost/compress/zstd"
)

// Chisel installs parts of packages, called slices, and only from Ubuntu's archives. Its manifest is compressed with zstd, and has one
// JSON object on each line.
//
// Source: "Chisel manifest" in the reference of Chisel.

const chiselManifest = "var/lib/chisel/manifest.wall"

type chiselEntry struct {
	Slices []string `json:"slices"` // each is PACKAGE_SLICE
	SHA256 string   `json:"sha256"` // of a file, as it is in the package
}

func (f *Files) addChisel(db Database) error {
	local, ok := db[chiselManifest]
	if !ok {
		return nil
	}
	file, err := os.Open(local)
	if err != nil {
		return err
	}
	defer file.Close()
	manifest, err := zstd.NewReader(file, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxText))
	if err != nil {
		return err
	}
	defer manifest.Close()
	for lines := bufio.NewScanner(io.LimitReader(manifest, maxText)); lines.Scan(); {
		var entry chiselEntry
		if json.Unmarshal(lines.Bytes(), &entry) != nil {
			break
		}
		if sum, err := hex.DecodeString(entry.SHA256); err == nil && len(entry.Slices) > 0 {
			name, _, _ := strings.Cut(entry.Slices[0], "_")
			f.add(name, crypto.SHA256, sum)
		}
	}
	return nil
}
