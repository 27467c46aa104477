// Package lookup finds the file that debuggers get for a key. Debuggers cache a 404 for minutes, so a node reports a miss
// only if its catalog was up to date within the last second (see lease). Otherwise it asks the other members.
//
// If several files have the key, raftfsm decides which one is served. Package replication reads the bytes of the file.
package lookup

import (
	"context"
	"errors"
	"time"

	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/symid"
	"symkeep/node/internal/cluster/members"
	"symkeep/raftfsm"
)

// Timeout limits how long a miss may take. The first half is for the leader, the second half for the other members.
const Timeout = 2 * time.Second

// ErrUndecided says that no node can tell whether a key exists. The HTTP server closes the connection
// then, and the debugger asks again.
var ErrUndecided = errmsg.Errorf(catalog.ErrUnavailable, "no node can confirm that the key does not exist")

// A Locator finds files by key. It is safe for concurrent use.
type Locator struct {
	fsm        *raftfsm.FSM
	members    *members.Directory
	peers      *peerapi.Client
	started    time.Time
	conditions MissConditions
	lease      *lease
}

// MissConditions have to be fulfilled before a node reports a miss.
type MissConditions struct {
	UpToDate func(ctx context.Context) error // returns nil when the catalog has everything that was committed before the call
	Compared func() error                    // returns why the catalog may have lost rows, or nil

	// LeaseAges reports when other members last fulfilled UpToDate without the command at index. If it is nil, AwaitVisible assumes
	// that they just did.
	LeaseAges func(ctx context.Context, index uint64) (peerapi.LeaseAges, error)
}

// New returns the Locator of a node. started is when the node started. The caller closes the Locator.
func New(fsm *raftfsm.FSM, v MissConditions, m *members.Directory, peers *peerapi.Client, started time.Time) *Locator {
	return &Locator{fsm: fsm, members: m, peers: peers, started: started, conditions: v, lease: newLease(v.UpToDate)}
}

// Close cancels the running request to the leader. Later lookups report no misses.
func (l *Locator) Close() error {
	l.lease.stop()
	return nil
}

// LocateNow is Locate without waiting for other nodes. For a miss it returns catalog.ErrNotFound itself. After any other
// error, the caller should call Locate.
func (l *Locator) LocateNow(keys []symid.Key) (catalog.Candidate, error) {
	return l.LocateNowWithin(catalog.Scope{}, keys)
}

// LocateNowWithin is LocateNow among the files that a scope allows. The other methods take the scope from their context.
func (l *Locator) LocateNowWithin(scope catalog.Scope, keys []symid.Key) (catalog.Candidate, error) {
	granted := l.lease.granted.Load()
	c, found, err := l.find(scope, keys)
	switch {
	case err != nil || found:
		return c, err
	case l.lease.renewIfHeld(granted) && l.conditions.Compared() == nil:
		return c, catalog.ErrNotFound
	}
	return c, ErrUndecided
}

// Version identifies the state of the catalog that LocateNow reads.
func (l *Locator) Version() uint64 { return l.fsm.AppliedIndex() }

// StillMissing reports whether a miss that LocateNow returned at a version is still valid: no command was applied since, and
// this node has the lease.
func (l *Locator) StillMissing(version uint64) bool {
	granted := l.lease.granted.Load()
	return l.fsm.AppliedIndex() == version && l.conditions.Compared() == nil && l.lease.renewIfHeld(granted)
}

// Locate returns the file for the first key that has one. Errors wrap catalog.ErrNotFound if the cluster has no file for any
// of the keys, and catalog.ErrUnavailable if no node can tell.
func (l *Locator) Locate(ctx context.Context, keys []symid.Key) (catalog.Candidate, error) {
	index := make([]symid.IndexKey, len(keys))
	for i, k := range keys {
		index[i] = k.Index()
	}
	c, found, err := l.findIndexed(access.ScopeOf(ctx), index)
	if found || err != nil {
		return c, err
	}
	c, found, err = l.findConfirmed(ctx, index)
	switch {
	case found:
		return c, nil
	case err == nil && l.conditions.Compared() == nil:
		return catalog.Candidate{}, catalog.ErrNotFound
	case err == nil: // another member has to lack the key, too
		return l.askOthers(ctx, index)
	case errors.Is(err, ErrUndecided):
		return catalog.Candidate{}, err
	}
	c, err = l.askOthers(ctx, index)
	if errors.Is(err, ErrUndecided) {
		l.lease.suspend()
	}
	return c, err
}

// maxKeysPerID limits the keys that ServedKeys considers for each id.
const maxKeysPerID = 32

// ServedKeys returns the keys that have a file, and whose id begins with one of starts. If it finds none, the error is ErrUndecided
// unless the catalog is up to date.
func (l *Locator) ServedKeys(ctx context.Context, starts []symid.BareID) (keys []symid.Key, err error) {
	find := func() (bool, error) {
		keys, err = l.servedKeys(access.ScopeOf(ctx), starts)
		return len(keys) > 0, err
	}
	if found, err := find(); found || err != nil {
		return keys, err
	}
	ctx, cancel := context.WithTimeout(ctx, Timeout/2)
	defer cancel()
	if l.lease.search(ctx, find) != nil || len(keys) == 0 && l.conditions.Compared() != nil {
		return nil, ErrUndecided
	}
	return keys, nil
}

func (l *Locator) servedKeys(scope catalog.Scope, starts []symid.BareID) (keys []symid.Key, err error) {
	for _, start := range starts {
		all, err := l.fsm.Within(scope).WithID(start.Kind, start.ID, maxKeysPerID)
		if err != nil {
			return nil, err
		}
		for _, x := range all {
			k, err := symid.ParseIndexKey(x)
			if err != nil {
				continue
			}
			if _, served, err := l.fsm.FindWithin(scope, []symid.Key{k}); err != nil {
				return nil, err
			} else if served {
				keys = append(keys, k)
			}
		}
	}
	return keys, nil
}

// findConfirmed searches the catalog when the leader has confirmed that it is up to date. It takes at most half of Timeout.
func (l *Locator) findConfirmed(ctx context.Context, index []symid.IndexKey) (c catalog.Candidate, found bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout/2)
	defer cancel()
	err = l.lease.search(ctx, func() (bool, error) {
		var err error
		c, found, err = l.findIndexed(access.ScopeOf(ctx), index)
		return found, err
	})
	return c, found && err == nil, err
}

// findIndexed is find for keys in the form that members send. It skips invalid keys.
func (l *Locator) findIndexed(scope catalog.Scope, index []symid.IndexKey) (catalog.Candidate, bool, error) {
	keys := make([]symid.Key, 0, len(index))
	for _, x := range index {
		if k, err := symid.ParseIndexKey(x); err == nil {
			keys = append(keys, k)
		}
	}
	c, found, err := l.find(scope, keys)
	if err != nil {
		err = errmsg.Errorf(catalog.ErrUnavailable, "%w", err)
	}
	return c, found, err
}

// find is FSM.Find. It adds the path of files for debuginfod clients.
func (l *Locator) find(scope catalog.Scope, keys []symid.Key) (catalog.Candidate, bool, error) {
	c, found, err := l.fsm.FindWithin(scope, keys)
	if err != nil || !found {
		return c, found, err
	}
	switch keys[0].Kind {
	case symid.KindBuildID, symid.KindMachO, symid.KindSource:
		c.Path, err = l.fsm.PathOf(c)
	}
	return c, found, err
}

// askOthers asks all other members, and returns the first answer that is not an error.
func (l *Locator) askOthers(ctx context.Context, index []symid.IndexKey) (catalog.Candidate, error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout/2)
	defer cancel()
	for a := range members.Ask(ctx, l.members.Others(), func(ctx context.Context, m catalog.Member) (peerapi.LookupResponse, error) {
		return l.peers.Lookup(ctx, l.members.AddrOf(m), index)
	}) {
		switch {
		case a.Err != nil:
		case len(a.Value.Candidates) == 0:
			return catalog.Candidate{}, catalog.ErrNotFound
		default:
			return a.Value.Candidates[0], nil
		}
	}
	return catalog.Candidate{}, ErrUndecided
}

// LookupKeys answers the request of another member. It returns a file if the local catalog has one, and a miss only if this
// node has the lease. It does not wait until the rows of this node are compared, because the other member reports a miss
// only if its own catalog lacks the key, too.
func (l *Locator) LookupKeys(ctx context.Context, keys []symid.IndexKey) (peerapi.LookupResponse, error) {
	c, found, err := l.findIndexed(access.ScopeOf(ctx), keys)
	if err == nil && !found {
		c, found, err = l.findConfirmed(ctx, keys)
	}
	if err != nil {
		return peerapi.LookupResponse{}, errmsg.Errorf(catalog.ErrUnavailable, "%v", err)
	}
	r := peerapi.LookupResponse{Index: l.fsm.AppliedIndex(), Candidates: []catalog.Candidate{}}
	if found {
		r.Candidates = append(r.Candidates, c)
	}
	return r, nil
}
