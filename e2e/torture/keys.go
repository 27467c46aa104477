//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"symkeep/internal/api"
	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
)

// keyDir is where the operator keeps a copy of the cluster key, for nodes that join and for the audit.
func keyDir(dir string) string { return filepath.Join(dir, "security") }

// secure gives the cluster a key, and then another one, while clients use it.
func (c *crew) secure(ctx context.Context) error {
	for _, goal := range []string{api.KeysSecure, api.KeysRotate} {
		if err := c.changeKeys(ctx, goal); err != nil {
			return fmt.Errorf("%s the cluster: %w", goal, err)
		}
		c.tally.count("effects", "cluster key: "+goal)
	}
	return nil
}

// changeKeys does what `symkeep cluster secure` and `symkeep cluster key rotate` do, and copies the new key.
func (c *crew) changeKeys(ctx context.Context, goal string) error {
	err := c.operate(ctx, func(ctx context.Context, at *api.Client) error {
		p, err := at.ChangeKeys(ctx, api.KeysRequest{Goal: goal})
		if err != nil {
			return err
		}
		if goal == api.KeysRotate && len(p.Missing) == 0 {
			goal = api.KeysFinish
		}
		if !p.Done {
			return fmt.Errorf("cluster key: links %s, missing %q: %w", p.Links, p.Missing, catalog.ErrUnavailable)
		}
		return nil
	})
	if err != nil {
		return err
	}
	key, err := os.ReadFile(filepath.Join(c.members()[0].DataDir(), "security", nodeauth.KeyFile))
	if err != nil {
		return err
	}
	if err := os.MkdirAll(keyDir(c.dir), 0o700); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(keyDir(c.dir), nodeauth.KeyFile), key, 0o600)
}
