package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"

	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/durable"
)

// localFile exists in the directory of the keys while the open API of a node has been open only to its own machine.
const localFile = "local-only"

// A Confinement says whether a node accepts requests without a token only from its own machine. That is the case while it has no key,
// unless it has --insecure-cluster. Getting a key must not open the API to everybody, so the confinement then lasts until the
// cluster requires tokens.
type Confinement struct {
	keys     *nodeauth.Keys
	insecure bool
	marked   atomic.Bool // localFile exists, or should
	stored   bool        // it exists
}

func loadConfinement(keys *nodeauth.Keys, insecure bool) *Confinement {
	c := &Confinement{keys: keys, insecure: insecure}
	_, err := os.Stat(c.path())
	c.stored = !errors.Is(err, fs.ErrNotExist)
	c.marked.Store(c.stored)
	return c
}

func (c *Confinement) path() string { return filepath.Join(filepath.Dir(c.keys.Path()), localFile) }

// Applies reports whether other machines need a token, even if the API of the cluster is open.
func (c *Confinement) Applies() bool {
	return !c.insecure && (c.marked.Load() || !c.keys.Ring().Secure())
}

// NextStep says what an operator does next to end the confinement, in a cluster with a number of members.
func (c *Confinement) NextStep(members int) remedy.Remedy {
	switch {
	case members <= 1:
		return remedy.Say("restart the node with --secure")
	case !c.keys.Ring().Secure():
		return remedy.Say("run `symkeep cluster secure` on the machine of a member")
	}
	return remedy.Say("on the machine of a member, create tokens and run `symkeep cluster access --api token`")
}

// Update records whether the confinement has to outlast a new key. The node calls it at its start and when the catalog changes, but
// not concurrently.
func (c *Confinement) Update(apiNeedsToken bool) error {
	switch {
	case apiNeedsToken || c.insecure:
		return c.lift()
	case !c.keys.Ring().Secure():
		return c.mark()
	}
	return nil
}

func (c *Confinement) mark() error {
	c.marked.Store(true)
	if c.stored {
		return nil
	}
	dir := filepath.Dir(c.path())
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	err := durable.WriteFile(dir, localFile, nil)
	c.stored = err == nil
	return err
}

func (c *Confinement) lift() error {
	c.marked.Store(false)
	if !c.stored {
		return nil
	}
	if err := os.Remove(c.path()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	c.stored = false
	return nil
}
