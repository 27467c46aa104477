package raftfsm

import "symkeep/internal/catalog"

// AddUpstream appends an upstream to the list. If the list has a different upstream with the same name, the new one takes its
// place with Replace, and is refused with ErrConflict without it. It is also refused with ErrConflict if the list is full.
type AddUpstream struct {
	Upstream catalog.Upstream `json:"upstream"`
	Replace  bool             `json:"replace,omitempty"`
}

// RemoveUpstream removes an upstream. It is refused with ErrNotFound if there is none with this name.
type RemoveUpstream struct {
	Name string `json:"name"`
}

// ChangePublicNames removes stems from the catalog.PublicNames, and then adds others. It is refused with ErrConflict if the list would be
// too long.
type ChangePublicNames struct {
	Add    []string `json:"add,omitempty"`
	Remove []string `json:"remove,omitempty"`
}
