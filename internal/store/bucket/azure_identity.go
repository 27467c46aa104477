package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/runtime"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	"github.com/AzureAD/microsoft-authentication-library-for-go/apps/managedidentity"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/lazyre"
	"symkeep/internal/sys/watchdog"
)

// endpointVariable names one more endpoint that may get the token.
const endpointVariable = "AZURE_STORAGE_SERVICE_ENDPOINT"

// azureCloud matches the origins of Blob Storage in all clouds of Azure.
var azureCloud = lazyre.New(`^https://[a-z0-9.-]+\.blob\.(core\.(windows\.net|usgovcloudapi\.net|chinacloudapi\.cn)|storage\.azure\.net)$`)

// An azureIdentity gets the tokens of a workload identity or a managed identity. The platform describes these in variables, so this
// file reads the environment.
type azureIdentity struct {
	tokens tokenCache
}

// newAzureIdentity sets up authentication with the machine's Azure identity, without sending a request. It rejects a custom
// endpoint unless the environment allows it.
func newAzureIdentity(u URL, client *http.Client) (*azureIdentity, error) {
	// The token opens every account that the identity may use. So the operator of the machine decides who gets it, not the URL.
	public := "https://" + u.account + azureDomain
	origin := cmp.Or(urlOrigin().FindString(u.endpoint), public)
	if origin != public && origin != urlOrigin().FindString(strings.ToLower(os.Getenv(endpointVariable))) {
		return nil, errmsg.New(nil, remedy.Say("if you trust it with the access token, set the environment variable %s=%s", endpointVariable, origin),
			"this endpoint is not allowed on this machine")
	}
	client.Timeout = 0 // tokenCache sets the limit
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	source, err := tokenSource(origin, azcore.ClientOptions{Transport: client, Retry: policy.RetryOptions{MaxRetries: -1}})
	if err != nil {
		return nil, err
	}
	return &azureIdentity{tokens: tokenCache{source: source}}, nil
}

// tokenSource returns the workload identity if the environment configures one, and the managed identity otherwise. There is no
// fallback from one to the other, because that would silently change the identity.
func tokenSource(origin string, options azcore.ClientOptions) (azcore.TokenCredential, error) {
	clientID := os.Getenv("AZURE_CLIENT_ID")
	if file := os.Getenv("AZURE_FEDERATED_TOKEN_FILE"); file != "" {
		if clientID == "" || os.Getenv("AZURE_TENANT_ID") == "" {
			return nil, errors.New("AZURE_FEDERATED_TOKEN_FILE is set, so AZURE_CLIENT_ID and AZURE_TENANT_ID must be set too")
		}
		if _, err := readText(file, maxCredentials); err != nil {
			return nil, fmt.Errorf("AZURE_FEDERATED_TOKEN_FILE: %w", err)
		}
		// Discovery would contact the public cloud even if AZURE_AUTHORITY_HOST names another server.
		return azidentity.NewWorkloadIdentityCredential(&azidentity.WorkloadIdentityCredentialOptions{ClientOptions: options, DisableInstanceDiscovery: true})
	}
	switch source, err := managedidentity.GetSource(); {
	case err != nil:
		return nil, err
	case source != managedidentity.DefaultToIMDS:
	case os.Getenv("IDENTITY_ENDPOINT")+os.Getenv("IDENTITY_HEADER") != "":
		return nil, errmsg.New(nil, remedy.Say("set both or neither"), "only one of IDENTITY_ENDPOINT and IDENTITY_HEADER is set")
	case !azureCloud().MatchString(origin):
		return nil, errmsg.New(nil, remedy.Say("configure a token server with IDENTITY_ENDPOINT and IDENTITY_HEADER, or use --bucket-credentials-file"),
			"the endpoint is outside Azure, so the virtual machine's token will not be sent to it")
	}
	managed := azidentity.ManagedIdentityCredentialOptions{ClientOptions: options}
	if clientID != "" {
		managed.ID = azidentity.ClientID(clientID)
	}
	return azidentity.NewManagedIdentityCredential(&managed)
}

// authorize adds a bearer token to a request, waiting up to roleTimeout for one.
func (a *azureIdentity) authorize(req *http.Request) error {
	ctx, dog := watchdog.Start(req.Context(), roleTimeout)
	defer dog.Stop()
	token, err := a.tokens.token(ctx)
	if err != nil {
		err = dog.Explain(err)
		return errors.Join(a.tokenFailure(err), err) // retry looks for a stall, and the caller gets only the failure
	}
	req.Header.Set("Authorization", "Bearer "+token)
	return nil
}

// tokenFailure converts an azidentity error into a short message with advice. The result wraps ErrUnavailable for an outage of the
// token server, and ErrRefused otherwise.
func (a *azureIdentity) tokenFailure(err error) error {
	kind := ErrRefused
	reason, _, _ := strings.Cut(err.Error(), ". To troubleshoot")
	if failed, ok := errors.AsType[*azidentity.AuthenticationFailedError](err); ok && failed.RawResponse != nil {
		status := failed.RawResponse.StatusCode
		body, _ := runtime.Payload(failed.RawResponse) // the status says enough
		reason = fmt.Sprintf("the token server responded with %d %s", status, body)
		// The instance metadata service responds with 404 or 410 while it is being updated, so azidentity retries both.
		_, managed := a.tokens.source.(*azidentity.ManagedIdentityCredential)
		updating := status == http.StatusGone || (managed && status == http.StatusNotFound)
		if updating || status >= 500 || status == http.StatusTooManyRequests {
			kind = ErrUnavailable
		}
	} else if ok || errors.Is(err, watchdog.ErrStalled) || errors.Is(err, context.DeadlineExceeded) {
		kind = ErrUnavailable
	}
	return &failure{
		kind:   kind,
		text:   fmt.Sprintf("could not get a token for this machine's Azure identity (%.350s)", strings.TrimSpace(reason)),
		advice: "check that an identity is assigned, and set AZURE_CLIENT_ID if it is user-assigned",
	}
}
