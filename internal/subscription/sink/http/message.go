package http

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/cloudevents"
	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription"
)

// message is the body and headers of a request.
type message struct {
	body   []byte
	header http.Header
	id     string
}

// itemOverhead is about how much larger an event is as a CloudEvent than in the log.
const itemOverhead = 256

func (o *Sink) message(events []subscription.Event) (*message, error) {
	if o.committed != nil {
		return committedMessage(o.committed, events)
	}
	size := 0
	for i := range events {
		size += len(events[i].Recorded) + itemOverhead
	}
	m := &message{header: http.Header{"Content-Type": {o.contentType()}}, body: make([]byte, 0, size)}
	stable := !o.batch || o.perCommit // any other batch can be divided differently when it is retried
	needsID := stable || len(o.signers) > 0
	var names []byte
	if o.batch {
		m.body = append(m.body, '[')
	}
	for i := range events {
		var rec eventwire.Recorded
		if err := eventwire.AliasRecorded(events[i].Recorded, &rec); err != nil {
			return nil, eventFailure(err)
		}
		convertToJSON(&rec, &events[i].View)
		rec.EndsCommit = events[i].EndsCommit || o.perCommit && i == len(events)-1 // the marked event may have been erased
		if i > 0 {
			m.body = append(m.body, ',')
		}
		var err error
		if m.body, err = o.appendItem(m.body, &rec, &events[i]); err != nil {
			return nil, eventFailure(err)
		}
		if needsID {
			names = subscription.AppendName(names, events[i].Subscription, &rec, events[i].Restart)
		}
	}
	if o.batch {
		m.body = append(m.body, ']')
	}
	if needsID {
		sum := sha256.Sum256(names)
		m.id = hex.EncodeToString(sum[:])
	}
	// net/http retries a POST on a connection that the server has closed only if this header is present. An empty
	// header is not sent.
	m.header["Idempotency-Key"] = nil
	if stable {
		m.header.Set("Idempotency-Key", m.id)
	}
	if !o.batch && o.body != nil {
		setDeliveryHeaders(m.header, &events[0])
	}
	return m, nil
}

// convertToJSON replaces an event's non-JSON data with its JSON form, if a schema describes it.
func convertToJSON(rec *eventwire.Recorded, v *eventwire.View) {
	if v.JSON == nil || jsondata.IsType(rec.ContentType) {
		return
	}
	if doc := v.JSON(v); len(doc) > 0 {
		rec.Data, rec.ContentType = doc, jsondata.TypeJSON
	}
}

func eventFailure(err error) error {
	var f *subscription.Failure
	if errors.As(err, &f) {
		return f
	}
	return subscription.EventFailure(err)
}

func (o *Sink) contentType() string {
	switch {
	case o.body != nil || o.withState:
		return "application/json"
	case o.batch:
		return "application/cloudevents-batch+json"
	}
	return "application/cloudevents+json"
}

// appendItem appends the encoding of one event to dst.
func (o *Sink) appendItem(dst []byte, rec *eventwire.Recorded, e *subscription.Event) ([]byte, error) {
	if o.body != nil {
		return o.custom(dst, e)
	}
	if !o.withState {
		return cloudEvent(dst, rec, e)
	}
	dst, err := cloudEvent(append(dst, `{"event":`...), rec, e)
	if err != nil {
		return nil, err
	}
	return append(appendState(append(dst, `,"state":`...), e), '}'), nil
}

func appendState(dst []byte, e *subscription.Event) []byte {
	if e.State == nil {
		return append(dst, "null"...)
	}
	if value := jsondata.Value(e.State.Data); value != nil {
		return append(dst, value...)
	}
	return filter.Result{Kind: filter.Bytes, Text: string(e.State.Data)}.AppendJSON(dst)
}

func (o *Sink) custom(dst []byte, e *subscription.Event) ([]byte, error) {
	var scope filter.Scope
	scope.Set(&e.View, e.StateData())
	body, err := o.body.Eval(&scope)
	if err == nil && body.Kind == filter.None {
		err = errors.New(o.body.Field() + ": the expression reads a field that the event does not have")
	}
	return body.AppendJSON(dst), err
}

// cloudEvent appends a CloudEvent with the delivery attributes to dst.
func cloudEvent(dst []byte, rec *eventwire.Recorded, e *subscription.Event) ([]byte, error) {
	dst, err := cloudevents.AppendJSON(dst, rec)
	if err != nil {
		return nil, err
	}
	dst = append(dst[:len(dst)-1], `,"gestarestart":"`...) // a string, because CloudEvents integers have 32 bits
	dst = append(strconv.AppendInt(dst, e.Restart, 10), '"')
	if e.Repeated {
		dst = append(dst, `,"gestarepeated":true`...)
	}
	if e.Late {
		dst = append(dst, `,"gestalate":true`...)
	}
	return append(dst, '}'), nil
}

// setDeliveryHeaders adds the delivery attributes as headers.
func setDeliveryHeaders(h http.Header, e *subscription.Event) {
	h.Set("Gesta-Restart", itoa(e.Restart))
	h.Set("Gesta-Revision", itoa(e.View.Revision))
	if e.Repeated {
		h.Set("Gesta-Repeated", "true")
	}
	if e.Late {
		h.Set("Gesta-Late", "true")
	}
	if e.EndsCommit {
		h.Set("Gesta-Commit-End", "true")
	}
}

// signer is a Standard Webhooks signing secret.
type signer []byte

// newSigner parses a secret like the Standard Webhooks libraries do: as base64 with an optional whsec_ prefix. Any
// other string is used as raw bytes.
func newSigner(key string) (signer, error) {
	text, marked := strings.CutPrefix(key, "whsec_")
	bytes, err := base64.StdEncoding.DecodeString(text)
	switch {
	case key == "":
		return nil, invalidField("to.http.sign", "is an empty secret; specify the signing key")
	case err != nil && marked:
		return nil, invalidField("to.http.sign", "starts with whsec_, but the rest is not valid base64")
	case err != nil:
		return signer(key), nil
	}
	return bytes, nil
}

// sign adds a signature for each secret, so that secrets can be rotated.
func sign(h http.Header, signers []signer, m *message, now time.Time) {
	at := itoa(now.Unix())
	var all []string
	for _, key := range signers {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(m.id + "." + at + "."))
		mac.Write(m.body)
		all = append(all, "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	}
	h.Set("Webhook-Id", m.id)
	h.Set("Webhook-Timestamp", at)
	h.Set("Webhook-Signature", strings.Join(all, " "))
}
