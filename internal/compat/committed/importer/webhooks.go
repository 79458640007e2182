package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/lazy"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
)

const (
	webhookPrefix = "gesta-import-"
	// stallTimeout is how long a syncable may make no progress.
	stallTimeout = time.Minute
)

var webhookID = lazy.Regexp(`^` + webhookPrefix + `[a-z2-7]{20}$`)

// webhookDocument thins the checkpoints, each of which is an entry in Committed's log. A spool ignores duplicates.
const webhookDocument = `[syncable]
name = %q
type = "http"
mode = "as-stored"
checkpointEvery = 1000
checkpointMaxAge = "5s"

[http]
topic = %q
url = %q
timeoutMs = 30000
`

// isTemporary reports whether a document is the webhook of an import.
func (c config) isTemporary() bool {
	return c.Kind == document.KindSyncable && webhookID().MatchString(c.ID)
}

// receiver serves the webhooks.
type receiver struct {
	spools   map[string]*spool
	requests atomic.Int64
	failure  atomic.Pointer[error]
}

// ServeHTTP answers every failure with 503, because some other statuses make Committed skip the commit.
func (r *receiver) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	s := r.spools[path.Base(q.URL.Path)]
	if s == nil || q.Method != http.MethodPost {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	body, err := io.ReadAll(io.LimitReader(q.Body, maxBodyBytes+1))
	if err != nil {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	if err := receive(s, q.Header.Get("Idempotency-Key"), body); err != nil {
		r.failure.CompareAndSwap(nil, &err)
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	r.requests.Add(1)
}

func receive(s *spool, key string, body []byte) error {
	index, err := strconv.ParseUint(key, 10, 64)
	switch {
	case err != nil || index == 0:
		err = errors.New("its Idempotency-Key is not an index")
	case len(body) > maxBodyBytes:
		err = fmt.Errorf("it exceeds %d bytes", maxBodyBytes)
	default:
		_, err = decodeEntities(body, s.typeID)
	}
	if err != nil {
		return errs.New(errs.Unsupported, "cannot import Committed's request %.40q for type %.80s: %w; "+
			"the supported release is 0.7.9", key, s.typeID, err)
	}
	return s.append(record{index, body})
}

// postWebhooks creates the webhooks, or updates their URL. Committed keeps the checkpoint of one that exists.
func (m *migration) postWebhooks(ctx context.Context) error {
	for id, s := range m.spools {
		address := strings.ReplaceAll(m.WebhookURL, "$", "$$") + "/" + id
		c := config{MimeType: mimeTOML, Data: fmt.Sprintf(webhookDocument, id, s.typeID, address)}
		if _, err := m.From.post(ctx, pathOf(document.KindSyncable, id), c); err != nil {
			return err
		}
	}
	return nil
}

// removeUnused deletes the spools that are not open, and then all webhooks without a spool.
func (m *migration) removeUnused(ctx context.Context) error {
	if err := m.removeUnusedSpools(); err != nil {
		return err
	}
	return m.removeWebhooks(ctx)
}

// removeWebhooks deletes the webhooks whose spools are not open.
func (m *migration) removeWebhooks(ctx context.Context) error {
	syncables, err := m.From.list(ctx, document.KindSyncable)
	for _, c := range syncables {
		if err == nil && c.isTemporary() && m.spools[c.ID] == nil {
			err = m.From.call(ctx, http.MethodDelete, pathOf(c.Kind, c.ID)+"?keepData=true", "", nil, nil)
		}
	}
	return err
}

// head returns the current head of Committed's log.
func (m *migration) head(ctx context.Context) (head uint64, err error) {
	for id := range m.spools {
		status, err := m.From.status(ctx, id)
		if err != nil {
			return 0, err
		}
		head = max(head, status.HeadIndex)
	}
	return head, nil
}

// catchUp returns the current head of Committed's log, once the spools have all commits up to it.
func (m *migration) catchUp(ctx context.Context) (uint64, error) {
	head, err := m.head(ctx)
	if err != nil {
		return 0, err
	}
	remedy := "make sure that every Committed node can reach " + m.WebhookURL + ", or set --listen and --webhook-url"
	for id, s := range m.spools {
		status, err := m.await(ctx, m.From, id, head, remedy)
		if err != nil {
			return 0, err
		}
		if status.DeadLetters+status.AcknowledgedDeadLetters > 0 {
			delete(m.state.Webhooks, s.typeID)
			return 0, errs.New(errs.Conflict, "Committed has skipped commits of type %.80s, which %s/errors lists; "+
				"the next run reads the type again", s.typeID, m.From.URL+pathOf(document.KindSyncable, id))
		}
	}
	return head, m.saveState()
}

// await waits until a syncable has passed an index. It fails with the remedy if the syncable stalls.
func (m *migration) await(ctx context.Context, s Server, id string, index uint64, remedy string) (syncableStatus, error) {
	backoff := retry.Backoff{Min: 20 * time.Millisecond, Max: time.Second}
	reached, since := uint64(0), time.Now()
	for {
		status, err := s.status(ctx, id)
		if failure := m.receiver.failure.Load(); failure != nil {
			return status, *failure
		}
		switch {
		case err != nil || status.hasPassed(index):
			return status, err
		case status.CheckpointIndex > reached:
			reached, since = status.CheckpointIndex, time.Now()
		case time.Since(since) > stallTimeout:
			return status, errs.New(errs.Unavailable, "syncable %.80s of %s has stalled at index %d of %d (%.500s); %s",
				id, s.URL, reached, index, cmp.Or(status.Message, "it reports no cause"), remedy)
		}
		m.Progress("reading", m.receiver.requests.Load(), -1)
		if err := backoff.Wait(ctx); err != nil {
			return status, err
		}
	}
}
