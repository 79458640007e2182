package kafka

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/sasl/aws"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

const (
	// awsRefreshMargin is how long before their expiration temporary credentials are fetched again.
	awsRefreshMargin = 5 * time.Minute
	awsFetchTimeout  = 5 * time.Second
	maxAWSResponse   = 64 << 10
)

// awsCredentials is the response of a container credentials endpoint.
type awsCredentials struct {
	AccessKeyID     string    `json:"AccessKeyId"`
	SecretAccessKey string    `json:"SecretAccessKey"`
	Token           string    `json:"Token"`
	Expiration      time.Time `json:"Expiration"` // if it is missing, every login fetches credentials
}

// awsCache holds the credentials that were last fetched.
type awsCache struct {
	mu   sync.Mutex // held during a fetch, so that concurrent logins share it
	last awsCredentials
}

// awsAuth returns the credentials for one AWS_MSK_IAM login. It uses only what the resource specifies, and never the
// node's own AWS identity.
func (c *Cluster) awsAuth(ctx context.Context) (_ aws.Auth, err error) {
	defer errs.Recover(&err) // the library calls this on its own goroutines
	of := c.config.SASL.AWS
	if of.CredentialsURL == (resource.Text{}) {
		id, idErr := c.credential(of.AccessKeyID)
		key, keyErr := c.credential(of.SecretAccessKey)
		token, tokenErr := c.credential(of.SessionToken)
		return aws.Auth{AccessKey: id, SecretKey: key, SessionToken: token, UserAgent: "gesta"}, cmp.Or(idErr, keyErr, tokenErr)
	}
	got, err := c.aws.get(time.Now(), func() (awsCredentials, error) { return c.fetchAWS(ctx, of) })
	if err != nil {
		return aws.Auth{}, fmt.Errorf("cannot fetch AWS credentials from sasl.aws.credentials_url: %w", err)
	}
	return aws.Auth{AccessKey: got.AccessKeyID, SecretKey: got.SecretAccessKey, SessionToken: got.Token, UserAgent: "gesta"}, nil
}

// get returns the cached credentials, and fetches new ones if they are about to expire. If that fails, the cached ones
// are used until they do expire.
func (a *awsCache) get(now time.Time, fetch func() (awsCredentials, error)) (awsCredentials, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if now.Add(awsRefreshMargin).After(a.last.Expiration) {
		if fresh, err := fetch(); err == nil {
			a.last = fresh
		} else if !now.Before(a.last.Expiration) {
			return awsCredentials{}, err
		}
	}
	return a.last, nil
}

// fetchAWS requests temporary credentials. Its errors quote neither the URL nor the response, which can be secret.
func (c *Cluster) fetchAWS(ctx context.Context, of *resource.KafkaAWS) (got awsCredentials, err error) {
	address, addressErr := c.credential(of.CredentialsURL)
	token, tokenErr := c.credential(of.CredentialsToken)
	if err := cmp.Or(addressErr, tokenErr); err != nil {
		return got, err
	}
	ctx, cancel := context.WithTimeout(ctx, awsFetchTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return got, errors.New("the URL is invalid")
	}
	if token != "" {
		req.Header.Set("Authorization", token)
	}
	// A bare transport uses no proxy and follows no redirect, so the token reaches only the configured endpoint.
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return got, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return got, fmt.Errorf("the endpoint returned HTTP status %d", resp.StatusCode)
	}
	if json.NewDecoder(io.LimitReader(resp.Body, maxAWSResponse)).Decode(&got) != nil || got.AccessKeyID == "" || got.SecretAccessKey == "" {
		return got, errors.New("the response is not a JSON object with AccessKeyId, SecretAccessKey, Token and Expiration")
	}
	return got, nil
}
