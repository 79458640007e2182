// Package registrytest is an in-memory schema registry for tests.
package registrytest

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync"
	"testing"
)

// Schema is one version of a subject.
type Schema struct {
	Subject    string          `json:"subject"`
	Version    int             `json:"version"`
	ID         int             `json:"id"`
	GUID       string          `json:"guid,omitempty"`
	Text       string          `json:"schema"`
	Format     string          `json:"schemaType,omitempty"`
	References json.RawMessage `json:"references,omitempty"`
	Rules      json.RawMessage `json:"ruleSet,omitempty"`
	// Deleted marks a soft-deleted version.
	Deleted bool `json:"-"`
}

// Registry implements the part of Confluent's REST API that serializers use.
type Registry struct {
	URL string // set by Start

	mu        sync.Mutex
	schemas   []Schema
	requests  int
	intercept func(http.ResponseWriter, *http.Request) bool
}

// Start returns a registry that listens on the loopback interface until the test ends.
func Start(t testing.TB) *Registry {
	r := &Registry{}
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	r.URL = server.URL
	return r
}

// Add stores a schema as the next version of its subject and returns its ID. IDs start at 1.
func (r *Registry) Add(s Schema) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.add(s).ID
}

func (r *Registry) add(s Schema) Schema {
	s.ID, s.Version = len(r.schemas)+1, 1
	for _, other := range r.schemas {
		if other.Subject == s.Subject {
			s.Version++
		}
	}
	r.schemas = append(r.schemas, s)
	return s
}

// Intercept passes each request to f first, which reports whether it has responded. nil removes it.
func (r *Registry) Intercept(f func(http.ResponseWriter, *http.Request) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.intercept = f
}

// Fail responds to every request with the given status, until Intercept is called.
func (r *Registry) Fail(status int) {
	r.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
		w.WriteHeader(status)
		return true
	})
}

// Requests returns the number of requests so far.
func (r *Registry) Requests() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.requests
}

// ServeHTTP implements http.Handler.
func (r *Registry) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.requests++; r.intercept != nil && r.intercept(w, request) {
		return
	}
	var posted Schema
	if request.Method == http.MethodPost && json.NewDecoder(request.Body).Decode(&posted) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	path := request.URL.Path
	for _, s := range slices.Backward(r.schemas) {
		versions := "/subjects/" + s.Subject + "/versions"
		switch path {
		case "/schemas/ids/" + strconv.Itoa(s.ID), "/schemas/guids/" + s.GUID:
		case versions + "/latest", versions + "/" + strconv.Itoa(s.Version):
			if s.Deleted && request.FormValue("deleted") != "true" {
				continue
			}
		default:
			if path != versions || s.Text != posted.Text {
				continue
			}
		}
		_ = json.NewEncoder(w).Encode(s)
		return
	}
	if posted.Text != "" {
		posted.Subject = path[len("/subjects/") : len(path)-len("/versions")]
		_ = json.NewEncoder(w).Encode(map[string]int{"id": r.add(posted).ID})
		return
	}
	http.Error(w, `{"error_code":40403,"message":"Schema not found"}`, http.StatusNotFound)
}
