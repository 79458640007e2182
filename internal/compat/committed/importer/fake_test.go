package importer

import (
	"bytes"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/test/testcluster"
)

// change is an entity in the fake's log.
type change struct {
	op, typeID, key, data string
	version, generation   int
}

func upsert(typeID, key, data string) change {
	return change{op: "upsert", typeID: typeID, key: key, data: data, version: 1}
}

// fakeSyncable is the delivery state of a syncable.
type fakeSyncable struct {
	hook                    *document.Webhook
	checkpoint, deadLetters int
}

// fake behaves as Committed 0.7.9 was observed to. Unlike Gesta, it returns only the names of types, its indexes have
// gaps, and all types of a proposal share one.
type fake struct {
	*httptest.Server
	t *testing.T

	mu        sync.Mutex
	versions  map[string]int // by type
	documents map[string]config
	syncables map[string]*fakeSyncable
	log       [][]change // by index
	requests  int        // sent to webhooks
	skip      int        // an index that becomes a dead letter
}

const fakeToken = "test-token"

func newFake(t *testing.T) *fake {
	f := &fake{
		t: t, versions: map[string]int{}, documents: map[string]config{}, syncables: map[string]*fakeSyncable{},
		log: make([][]change, 1),
	}
	mux := http.NewServeMux()
	route := func(pattern string, serve func(q *http.Request, id string) any) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, q *http.Request) {
			f.mu.Lock()
			defer f.mu.Unlock()
			if q.Header.Get("Authorization") != "Bearer "+fakeToken {
				w.WriteHeader(http.StatusUnauthorized)
			} else if result := serve(q, q.PathValue("id")); result == nil {
				w.WriteHeader(http.StatusNotFound)
			} else {
				_ = json.NewEncoder(w).Encode(result)
			}
		})
	}
	route("GET /health", func(*http.Request, string) any { return "ok" })
	route("GET /v1/{id}", f.list)
	route("GET /v1/type/{id}/versions", func(_ *http.Request, id string) any { return make([]struct{}, f.versions[id]) })
	route("GET /v1/type/{id}/versions/{n}", func(_ *http.Request, id string) any { return summary(id, "") })
	route("GET /v1/syncable/{id}/status", f.status)
	route("POST /v1/syncable/{id}", f.postSyncable)
	route("DELETE /v1/syncable/{id}", func(_ *http.Request, id string) any {
		delete(f.syncables, id)
		delete(f.documents, "syncable/"+id)
		return map[string]string{"id": id}
	})
	f.Server = testcluster.ServeHTTP(t, mux)
	return f
}

func summary(id, more string) map[string]string {
	return map[string]string{"id": id, "name": id, "mimeType": mimeTOML, "data": fmt.Sprintf("[type]\nname = %q\n", id) + more}
}

func (f *fake) list(_ *http.Request, kind string) any {
	all := []map[string]string{}
	if !slices.Contains(document.Kinds, document.Kind(kind)) {
		return nil
	}
	for id := range f.versions {
		if kind == "type" {
			all = append(all, summary(id, `entityKind = "event"`))
		}
	}
	for _, c := range f.documents {
		if string(c.Kind) == kind {
			all = append(all, map[string]string{"id": c.ID, "mimeType": c.MimeType, "data": c.Data})
		}
	}
	return all
}

// locked runs a function that uses the fake's fields.
func (f *fake) locked(run func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	run()
}

// add adds a document of the operator. A syncable is always caught up.
func (f *fake) add(kind document.Kind, id, text string) {
	c := config{Kind: kind, ID: id, MimeType: mimeTOML, Data: text}
	f.locked(func() { f.documents[c.String()] = c })
}

func (f *fake) commit(changes ...change) (index int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.log = append(f.log, nil, nil, changes)
	return len(f.log) - 1
}

func (f *fake) status(_ *http.Request, id string) any {
	if _, exists := f.documents["syncable/"+id]; !exists {
		return nil
	}
	head := len(f.log) - 1
	s := f.syncables[id]
	if s == nil {
		s = &fakeSyncable{checkpoint: head}
	}
	return map[string]any{
		"checkpointIndex": s.checkpoint, "headIndex": head, "caughtUp": s.checkpoint == head, "deadLetters": s.deadLetters,
	}
}

func (f *fake) postSyncable(q *http.Request, id string) any {
	var text bytes.Buffer
	_, _ = text.ReadFrom(q.Body) // an incomplete document is invalid
	c := config{Kind: document.KindSyncable, ID: id, MimeType: q.Header.Get("Content-Type"), Data: text.String()}
	d, err := c.parse()
	if err != nil || d.Webhook.AlwaysCurrent || !bytes.Contains(text.Bytes(), []byte("checkpointEvery")) {
		return nil
	}
	if f.syncables[id] == nil {
		s := &fakeSyncable{}
		f.syncables[id] = s
		go f.deliver(id, s)
	}
	f.syncables[id].hook = d.Webhook
	f.documents[c.String()] = c
	return map[string]string{"id": id}
}

// deliver runs a webhook until it is deleted. Every third response is lost.
func (f *fake) deliver(id string, s *fakeSyncable) {
	client := testcluster.HTTPClient(f.t)
	for exists := true; exists && retry.Sleep(f.t.Context(), 30*time.Millisecond) == nil; {
		var q *http.Request
		f.locked(func() {
			exists = f.syncables[id] == s
			q = f.nextRequest(s)
		})
		if q == nil {
			continue
		}
		response, err := client.Do(q)
		if err != nil {
			continue
		}
		_ = response.Body.Close()
		f.locked(func() {
			f.requests++
			switch status := response.StatusCode; {
			case status == http.StatusUnprocessableEntity, status == http.StatusUnavailableForLegalReasons:
				s.deadLetters++
				s.checkpoint++
			case status == http.StatusOK && f.requests%3 != 0:
				s.checkpoint++
			}
		})
	}
}

// nextRequest advances a checkpoint to just before the next commit of its type, and returns the request for that.
func (f *fake) nextRequest(s *fakeSyncable) *http.Request {
	for ; s.checkpoint+1 < len(f.log); s.checkpoint++ {
		var entities []any
		for _, c := range f.log[s.checkpoint+1] {
			if c.typeID == s.hook.Topic {
				entities = append(entities, c.encode())
			}
		}
		if entities != nil && s.checkpoint+1 == f.skip {
			s.deadLetters++
		} else if entities != nil {
			body, _ := jsonv2.Marshal(map[string]any{"entities": entities}, keepNotation)
			q, _ := http.NewRequestWithContext(f.t.Context(), http.MethodPost, s.hook.URL.Text, bytes.NewReader(body))
			q.Header.Set("Idempotency-Key", strconv.Itoa(s.checkpoint+1))
			return q
		}
	}
	return nil
}

func (c change) encode() any {
	return struct {
		Op         string          `json:"op"`
		Key        []byte          `json:"key,omitempty"`
		Type       map[string]any  `json:"type"`
		Data       json.RawMessage `json:"data,omitempty"`
		Generation int             `json:"generation,omitempty"`
	}{c.op, []byte(c.key), map[string]any{"id": c.typeID, "name": c.typeID, "version": c.version}, []byte(c.data), c.generation}
}
