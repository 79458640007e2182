package webhook

import (
	"bytes"
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"

	"github.com/gesta-db/gesta/internal/entity"
)

// credentials holds the parts of a Config that can be rotated: the password in the URL, and the Authorization header.
type credentials struct{ url, authorization string }

// roundTrip posts a request body. If the webhook refuses the credentials and the configuration has others by now, it
// repeats the request with those.
func (h *hook) roundTrip(ctx context.Context, body []byte) (*http.Response, error) {
	used := credentials{h.config.URL, h.config.Authorization}
	if rotated := h.rotated.Load(); rotated != nil {
		used = *rotated
	}
	response, err := h.postWith(ctx, used, body)
	if err != nil || response.StatusCode != http.StatusUnauthorized && response.StatusCode != http.StatusForbidden {
		return response, err
	}
	current, ok := h.reloadCredentials()
	if !ok || current == used {
		return response, nil
	}
	_ = response.Body.Close()
	h.rotated.Store(&current)
	return h.postWith(ctx, current, body)
}

func (h *hook) postWith(ctx context.Context, c credentials, body []byte) (*http.Response, error) {
	post, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	post.Header.Set("Content-Type", typeJSON)
	post.Header.Set("User-Agent", "gesta")
	post.Header["Idempotency-Key"] = nil // not sent; lets net/http retry if an idle connection was closed
	if c.authorization != "" {
		post.Header.Set("Authorization", c.authorization)
	}
	return h.client.Do(post)
}

// reloadCredentials returns the credentials that are now configured for the same endpoint and entity kinds.
func (h *hook) reloadCredentials() (_ credentials, ok bool) {
	if h.config.Reload == nil {
		return credentials{}, false
	}
	all, err := h.config.Reload()
	if err != nil {
		h.log.Warn("failed to reload the webhook's credentials", "error", err)
		return credentials{}, false
	}
	i := slices.IndexFunc(all, func(c Config) bool {
		return endpoint(c.URL) == endpoint(h.config.URL) &&
			maps.EqualFunc(c.kinds, h.config.kinds, func(_, _ *entity.KindConfig) bool { return true })
	})
	if i < 0 {
		return credentials{}, false
	}
	return credentials{all[i].URL, all[i].Authorization}, true
}

// endpoint returns a URL without its user, password and query.
func endpoint(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return address
	}
	u.User, u.RawQuery = nil, ""
	return u.String()
}
