// Package missing lists the symbols that debuggers requested and did not get. Each node counts the requests
// that it answered with 404 or refused, and stores the counts in its data directory, not in the catalog. A list adds the counts of all
// nodes.
package missing

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"time"

	"symkeep/internal/peerapi"
	"symkeep/internal/serve/misses"
	"symkeep/internal/symid"
	"symkeep/node/internal/cluster"
	"symkeep/node/internal/cluster/members"
	"symkeep/node/internal/serve/explain"
	"symkeep/raftfsm"
)

// saveEvery is how often a node saves its counts.
const saveEvery = time.Hour

// A Config has the parts of the node that a Service needs.
type Config struct {
	DataDir   string // contains the files with the counts of this node
	Catalog   *raftfsm.FSM
	Cluster   cluster.Client
	Members   *members.Directory
	Peers     *peerapi.Client
	Explainer *explain.Explainer
	Logger    *slog.Logger
}

// A Service has the counts of this node. It is safe for concurrent use.
type Service struct {
	dir       string
	fsm       *raftfsm.FSM
	cluster   cluster.Client
	members   *members.Directory
	peers     *peerapi.Client
	explainer *explain.Explainer
	log       *slog.Logger
	counts    *misses.Counter
	refusals  *misses.Counter
}

// New returns a Service, and reads the counts that were saved.
func New(cfg Config) *Service {
	return &Service{
		dir: cfg.DataDir, fsm: cfg.Catalog, cluster: cfg.Cluster, members: cfg.Members, peers: cfg.Peers, explainer: cfg.Explainer,
		log:      cfg.Logger,
		counts:   misses.Open(filepath.Join(cfg.DataDir, misses.MissesFile), cfg.Logger),
		refusals: misses.Open(filepath.Join(cfg.DataDir, misses.RefusalsFile), cfg.Logger),
	}
}

// Misses returns the counter for requests that this node answers with 404.
func (s *Service) Misses() *misses.Counter { return s.counts }

// Refusals returns the counter for requests that this node refuses.
func (s *Service) Refusals() *misses.Counter { return s.refusals }

// RunMisses saves the counts every hour, and when ctx ends.
func (s *Service) RunMisses(ctx context.Context) error {
	tick := time.NewTicker(saveEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			s.save()
			return nil
		case <-tick.C:
			s.save()
		}
	}
}

// save writes the counts of the keys that are still missing, and the refusals, to the disk.
func (s *Service) save() {
	now := time.Now()
	var arrived []symid.Key
	for _, m := range s.counts.All(now) {
		if found, err := s.arrived(pathOf(m.Key)); err == nil && found {
			arrived = append(arrived, m.Key)
		}
	}
	s.counts.Remove(arrived)
	err := errors.Join(s.counts.Save(filepath.Join(s.dir, misses.MissesFile), now), s.refusals.Save(filepath.Join(s.dir, misses.RefusalsFile), now))
	if err != nil {
		s.log.Warn("cannot save the miss counts", "err", err)
	}
}

// arrived reports whether the cluster now serves a file for a path, or the portable PDB that its client requests next.
func (s *Service) arrived(path string) (bool, error) {
	l, err := symid.ParseLookup(path)
	if err != nil {
		return false, err
	}
	l.Keys = append(l.Keys, symid.Alternatives(l.Keys)...)
	_, found, err := s.fsm.Find(l.Keys)
	return found, err
}

// pathOf returns the path with which debuggers request a key.
func pathOf(k symid.Key) string {
	if k.Name == "" {
		k.Name = "_"
	}
	return k.Query()
}
