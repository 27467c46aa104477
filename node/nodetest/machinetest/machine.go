// Package machinetest runs the parts of a single server that store and back up files, for their tests in virtual time. It has a real
// data directory, Raft log and catalog, but no HTTP server, validator or other member, so it is cheaper than a node.
//
// Several machines can share a bucket or a backup directory, as clones, snapshots and restored clusters do. Tests that need real
// pushes or HTTP requests, but no restart or backup, use package partstest.
package machinetest

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"
	"uuid"

	"github.com/hashicorp/raft"

	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/store/bucket/repo"
	"symkeep/internal/sys/sleep"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/internal/blobs"
	"symkeep/node/internal/bucketbackup"
	"symkeep/node/internal/cluster/consensus"
	"symkeep/node/internal/cluster/duties"
	"symkeep/node/internal/cluster/gossip"
	"symkeep/node/internal/cluster/leader"
	"symkeep/node/internal/cluster/members"
	"symkeep/node/internal/cluster/raftstore"
	"symkeep/node/internal/datadir"
	"symkeep/node/internal/packages/deletion"
	"symkeep/node/internal/packages/retention"
	"symkeep/node/internal/report"
	"symkeep/node/internal/tokens"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
)

// Name is the name of every machine's node.
const Name = "n1"

const peerAddr = "127.0.0.1:1"

// Logger discards the logs of the parts.
var Logger = slog.New(slog.DiscardHandler)

// A Machine is a cluster of one server. Its methods end the test if they fail, unless they return an error.
type Machine struct {
	T      *testing.T
	Server *buckettest.Memory
	Link   *Link // to the bucket or the backup directory

	// A test may change these while the machine is stopped.
	DataDir, BackupDir, CredentialsFile string
	Level                               int               // of a new cluster
	ClockError                          time.Duration     // of the wall clock for backups
	Transport                           http.RoundTripper // Link, unless a test adds faults

	// Boot sets these.
	ID        *datadir.Identity
	FSM       *raftfsm.FSM
	Leader    *leader.Link
	Store     *blobstore.Store
	Blobs     *blobs.Service
	Backups   *bucketbackup.Service
	Retention *retention.Service
	Tokens    *tokens.Registry
	Alarms    *report.Alarms
	Objects   *repo.Store // lets a test read and change the bucket

	raft      *consensus.Instance // nil while the machine is stopped
	stopTasks func()
}

// New returns a stopped machine with an empty data directory. It can reach the bucket of server, but has not claimed it.
func New(t *testing.T, server *buckettest.Memory) *Machine {
	link := &Link{server: server}
	m := &Machine{
		T: t, Server: server, Link: link, Transport: link, Level: raftfsm.MaxFeature,
		DataDir: filepath.Join(clustertest.MemoryDir(t), "data"), CredentialsFile: buckettest.Credentials(t),
	}
	t.Cleanup(m.Halt)
	return m
}

// Start starts a new cluster without a bucket.
func Start(t *testing.T) *Machine { return New(t, buckettest.NewMemory()).Boot() }

// Check ends the test if err is not nil.
func (m *Machine) Check(err error) {
	m.T.Helper()
	if err != nil {
		m.T.Fatal(err)
	}
}

// Path returns the path of a file in the data directory.
func (m *Machine) Path(name string) string { return filepath.Join(m.DataDir, name) }

// Boot starts the machine, and lets its tasks run for a few seconds.
func (m *Machine) Boot() *Machine {
	m.T.Helper()
	m.openStores()
	m.connectParts()
	m.takeOffice()
	m.startTasks()
	time.Sleep(3 * time.Second)
	var err error
	m.Objects, err = m.Backups.Link.Open(m.BackupURL())
	m.Check(err)
	return m
}

// Halt stops the machine if it is running.
func (m *Machine) Halt() {
	if m.raft == nil {
		return
	}
	m.stopTasks()
	time.Sleep(time.Millisecond) // Raft never answers a leadership check that arrives during its shutdown
	if err := errors.Join(m.raft.Close(), m.Store.Close(), m.FSM.Close()); err != nil {
		m.T.Error(err)
	}
	m.raft = nil
}

// HaltWithMember stops the machine right after a second node has joined its cluster. That node never runs.
func (m *Machine) HaltWithMember() {
	m.T.Helper()
	m.stopTasks()
	const addr = "127.0.0.1:2"
	m.Check(m.raft.Raft.AddNonvoter(raft.ServerID(clustertest.Away), addr, 0, 0).Error())
	m.Commit(raftfsm.PutMember{Member: catalog.Member{ID: clustertest.Away, Name: "n2", PeerAddr: addr, HTTPAddr: addr, GossipAddr: addr}})
	m.Halt()
}

// Commit commits commands that the catalog must accept.
func (m *Machine) Commit(commands ...raftfsm.Command) (last raftfsm.Result) {
	m.T.Helper()
	for _, c := range commands {
		var err error
		last, err = m.Leader.Propose(m.T.Context(), c)
		m.Check(err)
	}
	return last
}

// Pass advances cluster time.
func (m *Machine) Pass(d time.Duration) {
	m.T.Helper()
	for left := d.Milliseconds(); left > 0; left -= raftfsm.MaxTick {
		m.Commit(raftfsm.Tick{Millis: min(left, raftfsm.MaxTick), At: time.Now()})
	}
}

// Snapshot restarts the machine, and returns a stopped copy of it.
func (m *Machine) Snapshot() *Machine {
	m.T.Helper()
	m.Halt()
	twin := m.CopyWith(m.Server)
	m.Boot()
	return twin
}

// CopyWith returns a copy of a stopped machine that uses the bucket of server.
func (m *Machine) CopyWith(server *buckettest.Memory) *Machine {
	m.T.Helper()
	twin := New(m.T, server)
	twin.BackupDir = m.BackupDir
	m.Check(os.CopyFS(twin.DataDir, os.DirFS(m.DataDir)))
	return twin
}

func (m *Machine) openStores() {
	m.T.Helper()
	var err error
	m.ID, err = datadir.Open(m.DataDir)
	m.Check(err)
	if m.ID.Cluster == "" {
		m.Check(raftstore.Bootstrap(m.Path("raft"), raftstore.Voter(m.ID.Node, peerAddr), Logger))
		m.Check(m.ID.SetCluster(catalog.ClusterID(uuid.NewV4().String())))
	}
	m.FSM, err = raftfsm.Open(m.Path("fsm.db"))
	m.Check(err)
	m.Store, err = blobstore.Open(blobstore.Config{Dir: m.DataDir, Logger: Logger})
	m.Check(err)
	listener, err := new(memnet.Network).Listen("tcp", peerAddr)
	m.Check(err)
	guard := raftstore.NewGuard(raftstore.Actions{
		FreeSpace: func(string) bool { return false }, Disconnect: func() {}, Stop: m.fail,
		UseDamaged: func(error) bool { return false }, CheckSnapshot: noError,
	})
	m.stopTasks = func() {}
	m.raft, err = consensus.Open(consensus.Config{
		Self: m.ID.Node, Dir: m.Path("raft"), Catalog: m.FSM, Guard: guard, Stream: isolated{listener}, Logger: Logger,
	})
	m.Check(err)
}

func (m *Machine) connectParts() {
	m.T.Helper()
	self, instance := m.ID.Node, m.raft
	var seen *gossip.Gossip
	if m.FSM.MemberCount() > 1 {
		seen = clustertest.Gossip(m.T)
	}
	peers := peerapi.NewClient(peerapi.Dialer{Cluster: m.FSM.ClusterID, DialContext: new(memnet.Network).DialContext})
	directory := members.New(self, peerAddr, m.FSM, seen, peers, time.Now())
	m.Leader = leader.New(leader.Config{
		Self: self, Name: Name, Started: time.Now(), FSM: m.FSM, Members: directory, Peers: peers,
		Excluded: noError, Stopping: noError, Incomplete: noError, Refuses: func(raftfsm.Command) error { return nil },
		Verify: func(*raft.Raft) error { return instance.VerifyLeader() },
	})
	m.Alarms = report.NewAlarms(report.AlarmConfig{
		Self: self, Name: Name, DataDir: m.DataDir, Catalog: m.FSM, Cluster: m.Leader, Logger: Logger,
		Fail: m.fail, Complete: func(context.Context) bool { return true },
	})
	link := m.bucketLink()
	var err error
	m.Blobs, err = blobs.New(blobs.Config{
		Self: self, Name: Name, Catalog: m.FSM, Store: m.Store, Bucket: link, Leader: m.Leader, Members: directory, Peers: peers, Logger: Logger,
		Damaged: m.Alarms.Damaged, MissingRow: func() {}, BackupBegun: func() {},
	})
	m.Check(err)
	m.Backups = &bucketbackup.Service{
		Self: self, Catalog: m.FSM, Cluster: m.Leader, Members: directory, Peers: peers, Link: link, Blobs: m.Store,
		Replicator: m.Blobs.Replicator, Logger: Logger, SetAlarm: m.Alarms.Set, AskLeader: m.Leader.AskOnce,
		HandOver: func(context.Context, catalog.NodeID) error { return errors.ErrUnsupported },
		PeerAddr: func() string { return peerAddr },
		Now:      func() time.Time { return time.Now().Add(m.ClockError) },
	}
	m.Retention = retention.New(m.FSM, m.Leader, nil, Logger)
	m.Tokens = tokens.New(tokens.Config{
		Catalog: m.FSM, Cluster: m.Leader, Logger: Logger, Joined: m.Leader.Joined, Leads: m.Leader.Leads, AwaitAll: func(context.Context, uint64) {},
	})
}

func (m *Machine) bucketLink() *repo.Link {
	m.T.Helper()
	access := bucket.Access{CredentialsFile: m.CredentialsFile, Transport: m.Transport, DataDir: m.DataDir, DirectoryClient: m.Link}
	if m.BackupDir != "" {
		var err error
		access.Directory, err = bucket.Parse(m.BackupDir)
		m.Check(err)
	}
	return &repo.Link{
		Catalog: m.FSM, Access: access, PushLimit: blobstore.DefaultMarks().Ingest,
		Cached:      func(catalog.Blob) bool { return false },
		Rate:        func() int64 { return m.FSM.Settings().RepairRate },
		CatalogSize: func() int64 { return 0 },
		Mark: func(ctx context.Context, marks []catalog.ObjectMark) error {
			_, err := m.Leader.Propose(ctx, raftfsm.MarkObjects{Marks: marks})
			return err
		},
	}
}

// takeOffice waits for the election, and creates the cluster or its first member if they are missing.
func (m *Machine) takeOffice() {
	m.T.Helper()
	m.Leader.Start(m.raft.Raft)
	select {
	case <-m.raft.Raft.LeaderCh():
	case <-time.After(time.Minute):
		m.T.Fatal("the machine has not elected itself")
	}
	m.Leader.SetLeading(true)
	m.Check(m.Leader.Barrier(time.Minute))
	if m.FSM.ClusterID() == "" {
		m.Commit(raftfsm.CreateCluster{ClusterID: m.ID.Cluster, Settings: catalog.DefaultSettings(), At: time.Now().UTC()})
		m.Commit(raftfsm.RaiseFeature{Level: m.Level})
	}
	if m.FSM.MemberCount() == 0 {
		m.Commit(raftfsm.PutMember{Member: catalog.Member{ID: m.ID.Node, Name: Name, PeerAddr: peerAddr, HTTPAddr: peerAddr, GossipAddr: peerAddr}})
	}
	m.Commit(raftfsm.Tick{Millis: 1, At: time.Now().UTC()})
	m.Leader.SetReady(m.raft.Raft.CurrentTerm())
}

func (m *Machine) startTasks() {
	ctx, cancel := context.WithCancel(context.Background())
	expirer := deletion.Expirer{Catalog: m.FSM, Cluster: m.Leader, SetAlarm: m.Alarms.Set, Logger: Logger}
	var tasks sync.WaitGroup
	for _, task := range []duties.Duty{
		m.Leader.Suspended.Run, m.keepTime, expirer.Run, m.Retention.RunRetention,
		m.Alarms.Run, m.Blobs.Replicator.Run, m.notifyReplicator, m.Backups.Run, m.Backups.Lead,
	} {
		tasks.Go(func() {
			if err := task(ctx); err != nil && ctx.Err() == nil {
				m.fail(err)
			}
		})
	}
	m.stopTasks = func() {
		cancel()
		tasks.Wait()
	}
}

// keepTime advances cluster time, and retires the blobs that no package needs any more.
func (m *Machine) keepTime(ctx context.Context) error {
	clock := m.Leader.Clock()
	clock.Start()
	for sleep.For(ctx, time.Second) {
		clock.Step(ctx)
		due, err := m.FSM.SweepDue()
		if err == nil && due {
			_, err = m.Leader.Propose(ctx, raftfsm.Sweep{Limit: raftfsm.MaxSweep})
		}
		if err != nil {
			return err
		}
		idle, err := m.FSM.RetireCandidates(duties.RetireGrace.Milliseconds(), 500)
		if err == nil && len(idle) > 0 {
			_, err = m.Leader.Propose(ctx, raftfsm.RetireBlobs{Blobs: idle})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// notifyReplicator passes the changes of the catalog on to replication.
func (m *Machine) notifyReplicator(ctx context.Context) error {
	changes := m.FSM.Subscribe()
	defer changes.Close()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-changes.Ready():
		}
		events, _ := changes.Take()
		for _, e := range events {
			switch e.Type {
			case raftfsm.BlobHolders, raftfsm.BlobIdle, raftfsm.BlobReused, raftfsm.BlobRetired:
				m.Blobs.Replicator.Notify(e.Digest)
			case raftfsm.SettingsChanged:
				m.Blobs.Replicator.Rescan()
			}
		}
	}
}

// Await waits until ok returns true. The limit of several minutes is in virtual time.
func (m *Machine) Await(what string, ok func() bool) {
	m.T.Helper()
	ctx, cancel := context.WithTimeout(m.T.Context(), 7*time.Minute)
	defer cancel()
	for !ok() {
		if !sleep.For(ctx, 100*time.Millisecond) {
			m.T.Fatalf("want %s, but the status is %+v with the alarms %v", what, m.Backups.Status(), m.FSM.Alarms())
		}
	}
}

// BackupURL returns the machine's backup directory, or else the URL of its bucket.
func (m *Machine) BackupURL() string { return cmp.Or(m.BackupDir, BucketURL) }

func (m *Machine) fail(err error) { m.T.Errorf("the machine has failed: %v", err) }

func noError() error { return nil }

// isolated is a network for Raft on which no other server can be reached.
type isolated struct{ net.Listener }

func (isolated) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) { return nil, net.ErrClosed }
