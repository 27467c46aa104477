package agent

import "symkeep/internal/errmsg"

// useToken shows a token to all servers. Errors wrap ErrUsage.
func useToken(list []Server, secret string) error {
	for _, s := range list {
		if err := s.Unwrap().UseToken(secret); err != nil {
			return errmsg.Errorf(ErrUsage, "%v", err)
		}
	}
	return nil
}
