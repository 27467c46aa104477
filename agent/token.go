package agent

import (
	"fmt"

	"symkeep/internal/catalog"
)

// useToken shows a token to all servers. Errors wrap ErrUsage.
func useToken(list []Server, secret string) error {
	for _, s := range list {
		c, ok := s.(interface{ UseToken(secret string) error })
		if !ok {
			return fmt.Errorf("%s: this server implementation does not support tokens: %w", s.Base(), ErrUsage)
		}
		if err := c.UseToken(secret); err != nil {
			return fmt.Errorf("%s: %w", catalog.Text(err), ErrUsage)
		}
	}
	return nil
}
