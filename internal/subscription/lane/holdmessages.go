package lane

import (
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/base64"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/subscription"
)

// The sink's message about a failed event may quote the event, and an erasure does not rewrite checkpoints. The message
// is therefore kept only in the worker's memory. A consumer's reason for parking an event must survive a restart, so it
// is stored, but encrypted with a key that is derived from the event. Erasing the event destroys the key.

// maxHoldMessage is the maximum length of a message, in bytes.
const maxHoldMessage = 500

// failureNote is what only the worker's memory holds about the failures of a held event.
type failureNote struct {
	detail string    // see Held.Detail
	first  uint64    // sequence number of the first failure
	last   time.Time // time of the last ambiguous failure
	tested bool      // see retries.isTested
}

// recordHoldFailure stores the hold of an event that has failed, with the reason.
func (q *retries) recordHoldFailure(p subscription.HoldKey, h subscription.Hold, e *subscription.Event, f *subscription.Failure) {
	if h.Attempts++; h.Attempts == 1 {
		h.Since = q.now.UnixMilli()
	}
	h.Reason, h.EncryptedReason = TruncateReason(f.StoredReason()), ""
	h.Requested = f.Fault == subscription.FaultEvent && f.RetryAfter > 0
	if f.Reason == parkedByConsumer {
		stored := e.Stored
		if stored == nil {
			stored = e.View.Event
		}
		h.EncryptedReason = base64.RawStdEncoding.EncodeToString(cipherOf(stored).Seal(nil, nil, []byte(TruncateReason(f.Message)), nil))
	}
	holds, notes := q.progress.Holds, q.notes
	holds[p] = h
	q.writes.changed(q.now)
	maps.DeleteFunc(notes, func(p subscription.HoldKey, _ failureNote) bool {
		return holds[p].Revision != p.EventRevision && holds[p.Stream()].Revision != p.EventRevision
	})
	note := notes[p.Event(h.Revision)]
	if note.detail = ""; note.first == 0 || h.Attempts == 1 {
		note = failureNote{first: q.seq}
	}
	if message := f.Message; !strings.Contains(h.Reason, message) {
		if len(message) > maxHoldMessage {
			message = message[:maxHoldMessage] + "…"
		}
		subject := SubjectOf(&e.View)
		note.detail = sensitive.Mark(*cmp.Or(f.Quotes, &subject), h.Reason, h.Reason+": "+message)
	}
	notes[p.Event(h.Revision)] = note
}

// cipherOf returns the cipher whose key is derived from an encoded event.
func cipherOf(event []byte) cipher.AEAD {
	key := sha256.Sum256(event)
	block, _ := aes.NewCipher(key[:]) // neither call can fail for this key size
	gcm, _ := cipher.NewGCMWithRandomNonce(block)
	return gcm
}

// DecryptReason returns the text of a Hold.EncryptedReason, or "" if event is not the one that it was encrypted with.
func DecryptReason(event []byte, encrypted string) string {
	b, _ := base64.RawStdEncoding.DecodeString(encrypted) // malformed input fails authentication
	text, _ := cipherOf(event).Open(nil, nil, b, nil)
	return string(text)
}

// parkedByConsumer is the stored reason of an event that a consumer has parked.
const parkedByConsumer = "parked by a consumer"

// failureOf returns the failure of delivery d, with the events that its message may quote.
func failureOf(f *subscription.Failure, d *Delivery) *subscription.Failure {
	// Gesta's own messages and connection errors have no code, table or column.
	outage := f.Fault == subscription.FaultSink || f.Fault == subscription.FaultTransient || f.Fault == subscription.FaultSize
	if len(d.items) == 0 || f.Lost || outage && f.Code+f.Table+f.Column == "" || f.Fault == subscription.FaultStop && f.Code == "" {
		return f
	}
	subject := SubjectOf(&d.items[0].event.View)
	if len(d.items) > 1 || len(d.Events) > 1 || d.items[0].event.IsDefinition() {
		subject = sensitive.Subject{Read: d.sentAt}
		for _, it := range d.items {
			topic := string(it.event.View.Topic)
			if it.event.IsDefinition() {
				topic = it.event.Table.Topic
			}
			if !slices.Contains(subject.Topics, topic) {
				subject.Topics = append(subject.Topics, topic)
			}
		}
	}
	marked := *f
	if marked.Quotes = &subject; f.Fault == subscription.FaultPark && f.Reason != "" {
		marked.Reason, marked.Message = parkedByConsumer, f.Reason
	}
	return &marked
}

// SubjectOf returns the subject of a message about one event.
func SubjectOf(v *eventwire.View) sensitive.Subject {
	return sensitive.Event(string(v.Topic), string(v.Key), v.Revision)
}
