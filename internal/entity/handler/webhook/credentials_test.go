package webhook

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/entity"
)

func TestRotatedCredentials(t *testing.T) {
	received := make(chan string, 10)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		received <- r.Header.Get("Authorization")
		if r.Header.Get("Authorization") != "new" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer s.Close()
	h, configured := hookAt(t, s.URL, io.Discard), "old"
	h.client.Timeout, h.config.Authorization = 0, configured
	h.config.Reload = func() ([]Config, error) {
		return []Config{{URL: s.URL + "/other", Authorization: "other"}, {URL: s.URL, Authorization: configured}}, nil
	}
	for _, step := range [][2]string{{"old", "old"}, {"new", "old new"}, {"new", "new"}} {
		configured = step[0]
		h.post(&entity.Task{}, &request{})
		var sent []string
		for len(received) > 0 {
			sent = append(sent, <-received)
		}
		if got := strings.Join(sent, " "); got != step[1] {
			t.Errorf("with %s configured: sent %q, want %q", configured, got, step[1])
		}
	}
}

// The error is logged if the file is invalid when the credentials are reloaded.
func TestInvalidURLIsNotQuoted(t *testing.T) {
	lim := limits.Default()
	_, err := Parse([]byte(`{"handlers":[{"url":"http://user:new/password@host"}]}`), &lim)
	if err == nil || strings.Contains(err.Error(), "new/password") {
		t.Errorf("got %v, want an error without the password", err)
	}
}
