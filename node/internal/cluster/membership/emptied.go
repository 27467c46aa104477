package membership

import (
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/node/internal/datadir"
)

// RecoveryAdvice says what to do if the cluster can never elect a leader again, because too many voters have lost their data. Otherwise
// it returns an empty text.
func (s *Service) RecoveryAdvice() string {
	voters := s.leader.Voters()
	var emptied []string
	for _, m := range s.members.Others() {
		if slices.Contains(voters, m.ID) && s.members.Emptied(m) {
			emptied = append(emptied, m.Name)
		}
	}
	if len(emptied) == 0 || len(voters)-len(emptied) > len(voters)/2 || knowsLeader(s.leader.Raft()) {
		return ""
	}
	return fmt.Sprintf("the disk is empty on %s, so there can be no leader: stop %s and run `%s`, unless a disk is merely not mounted",
		strings.Join(emptied, " and "), s.name, datadir.Command(s.cfg.DataDir, "cluster recover"))
}

// explainNoLeader replaces the error of a new node's join request if waiting would not help.
func (s *Service) explainNoLeader(err error) error {
	if advice := s.RecoveryAdvice(); advice != "" {
		return errmsg.Errorf(catalog.ErrConflict, "%s", advice)
	}
	return err
}
