package http

import (
	"encoding/base64"
	"errors"
	"net/http"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/api/jsonquote"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// committedMessage returns the request for one commit in Committed's format. Its Idempotency-Key is the offset of the
// last event.
func committedMessage(to *resource.CommittedWebhook, events []subscription.Event) (*message, error) {
	body := []byte(`{"entities":[`)
	for i := range events {
		var e eventwire.Recorded
		if err := eventwire.AliasRecorded(events[i].Recorded, &e); err != nil {
			return nil, eventFailure(err)
		}
		if i > 0 {
			body = append(body, ',')
		}
		op := resource.TypeUpsert
		if e.Type == resource.TypeDelete || events[i].Removes() {
			op = resource.TypeDelete
		}
		body = append(body, `{"op":"`+op+`"`...)
		if key := resource.EntityKey(e.Key, e.Metadata); key != "" {
			body = append(base64.StdEncoding.AppendEncode(append(body, `,"key":"`...), []byte(key)), '"')
		}
		body = jsonquote.AppendUnvalidated(append(body, `,"type":{"id":`...), []byte(to.TypeID))
		body = jsonquote.AppendUnvalidated(append(body, `,"name":`...), []byte(to.TypeName))
		body = append(body, `,"version":`+itoa(uint64(e.SchemaVersion))+`}`...)
		if data := jsondata.Value(e.Data); data != nil && op == resource.TypeUpsert {
			body = append(append(body, `,"data":`...), data...)
		}
		_, captured := e.Metadata[resource.MetadataEntityKey]
		if captured && e.Metadata[resource.MetadataGeneration] != "" {
			body = append(body, `,"generation":1`...)
		}
		body = append(body, '}')
	}
	index := itoa(events[len(events)-1].View.Offset)
	header := http.Header{"Content-Type": {"application/json"}, "Idempotency-Key": {index}}
	return &message{body: append(body, "]}"...), header: header, id: index}, nil
}

// committedFailure reclassifies a failed request as Committed does. The statuses 422 and 451 park the commit, and any
// other failure is retried indefinitely.
func committedFailure(err error) error {
	var f *subscription.Failure
	if !errors.As(err, &f) {
		return err
	}
	f.Fault = subscription.FaultSink
	if f.Code == itoa(http.StatusUnprocessableEntity) || f.Code == itoa(http.StatusUnavailableForLegalReasons) {
		f.Fault = subscription.FaultPark
	}
	return f
}
