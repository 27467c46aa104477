package schema

import "symkeep/internal/catalog"

// Key prefixes in BucketReleases, from feature level 15 on.
const (
	ReleaseBaselinesStart = "B"
	ReleaseBaselines      = "b"
	ReleaseInventory      = "i"
)

// DecodeBaselines reads a ReleaseBaselines row. A malformed row panics.
func DecodeBaselines(v []byte) catalog.Baselines {
	return decodeRow[catalog.Baselines]("baselines", v)
}

// DecodeInventory reads a ReleaseInventory row. A malformed row panics.
func DecodeInventory(v []byte) []catalog.InventoryEntry {
	return decodeRow[[]catalog.InventoryEntry]("inventory", v)
}
