package bucket

import (
	"context"
	"sync"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"golang.org/x/sync/singleflight"
)

const (
	tokenTimeout  = time.Minute      // for one token request, as in azidentity
	refreshPause  = 30 * time.Second // between attempts to refresh a token that is still valid
	refreshMargin = 5 * time.Minute  // a token is refreshed at least this long before it expires
	expiryMargin  = time.Minute      // a token that expires sooner is no longer used, because clocks differ
)

// A tokenCache refreshes an Azure access token in the background, so that a slow token server delays no request while the
// current token is valid. azcore's BearerTokenPolicy is similar, but requests that wait in it cannot be cancelled.
type tokenCache struct {
	source   azcore.TokenCredential
	requests singleflight.Group // one at a time, because token servers have low rate limits

	mu          sync.Mutex
	current     azcore.AccessToken
	nextRefresh time.Time
}

// token returns a valid token. If ctx ends first, the token request continues for up to tokenTimeout, and a later call uses its result.
func (c *tokenCache) token(ctx context.Context) (string, error) {
	c.mu.Lock()
	current, nextRefresh := c.current, c.nextRefresh
	c.mu.Unlock()

	valid := time.Until(current.ExpiresOn) > expiryMargin
	if valid && time.Now().Before(nextRefresh) {
		return current.Token, nil
	}
	refreshed := c.requests.DoChan("", func() (any, error) { return c.refresh() })
	if valid {
		return current.Token, nil
	}
	select {
	case result := <-refreshed:
		return result.Val.(string), result.Err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// refresh requests a new token, caches it, and sets the time of the next refresh. After an error, the previous token stays cached.
func (c *tokenCache) refresh() (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), tokenTimeout)
	defer cancel()
	token, err := c.source.GetToken(ctx, policy.TokenRequestOptions{Scopes: []string{"https://storage.azure.com/.default"}})

	c.mu.Lock()
	defer c.mu.Unlock()
	c.nextRefresh = time.Now().Add(refreshPause)
	if err != nil {
		return "", err
	}
	c.current = token
	due := token.RefreshOn
	if due.IsZero() {
		due = token.ExpiresOn.Add(-refreshMargin)
	}
	// After a failed refresh, the source returns the old token, which is already due.
	if due.After(c.nextRefresh) {
		c.nextRefresh = due
	}
	return token.Token, nil
}
