package report

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/store/blobstore"
	"symkeep/node/internal/cluster/members"
)

// A storage says which members can store pushed files. Each file needs copies on several members, so packages may be refused
// even if there is a leader.
type storage struct {
	need   int      // members that have to store each file
	can    []string // names
	cannot []string // names with the reason
	down   int      // how many of them have not answered
}

// storageOf returns the storage of the nodes in a status.
func storageOf(nodes []api.NodeStatus, replicas int) storage {
	s := storage{need: catalog.WriteQuorum(replicas, len(nodes))}
	for _, n := range nodes {
		s.add(n.Name, n.State, n.Disk)
	}
	return s
}

// add adds a member. The disk of a member that has not answered is zero.
func (s *storage) add(name, state string, disk api.DiskStatus) {
	switch blobstore.Level(disk.Level) {
	case "":
		s.cannot = append(s.cannot, name+" is "+state)
		s.down++
	case blobstore.LevelNoIngest, blobstore.LevelReadOnly:
		s.cannot = append(s.cannot, fmt.Sprintf("the disk on %s is %s", name, fullness(disk)))
	default:
		s.can = append(s.can, name)
	}
}

// spare returns how many members may fail before no package can be pushed.
func (s *storage) spare() int { return len(s.can) - s.need }

// shortage returns why no package can be pushed, or an empty text.
func (s *storage) shortage() string {
	if s.spare() >= 0 {
		return ""
	}
	able := "no node"
	if len(s.can) > 0 {
		able = "only " + strings.Join(s.can, " and ")
	}
	return fmt.Sprintf("packages cannot be pushed: each file needs replicas on %s, but %s can store them, because %s",
		render.Count(s.need, "node"), able, strings.Join(slices.Sorted(slices.Values(s.cannot)), ", and "))
}

// advice says what to do about a shortage.
func (s *storage) advice() string {
	if s.spare()+s.down >= 0 {
		return "start the nodes that are down, or remove them if they are permanently lost"
	}
	return blobstore.FullAdvice
}

const (
	storagePatience = 3 * time.Second // for all members to answer
	storageAsked    = 2               // members that are asked at a time, because usually one is enough
)

// storageError returns an error if too few members can store copies. It asks members only until enough of them can.
func (r *Reporter) storageError(ctx context.Context) error {
	s := storage{need: catalog.WriteQuorum(r.fsm.Settings().Replicas, len(r.members.All()))}
	s.add(r.cfg.Name, "", r.cfg.Disk.Status())
	var working, others []catalog.Member
	for _, m := range r.members.Others() {
		if r.members.Works(m.ID) {
			working = append(working, m)
		} else {
			others = append(others, m)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, storagePatience)
	defer cancel()
	for some := range slices.Chunk(append(working, others...), storageAsked) { // the others may work after all
		if s.spare() >= 0 {
			return nil
		}
		for a := range members.Ask(ctx, some, r.members.AwaitStatus) {
			if a.Err == nil {
				s.add(a.Member.Name, "alive", a.Value.Disk)
			} else {
				s.add(a.Member.Name, "not responding", api.DiskStatus{})
			}
			if s.spare() >= 0 {
				return nil
			}
		}
	}
	if text := s.shortage(); text != "" {
		return errors.New(text) // a client adds the remedy of its refused request
	}
	return nil
}
