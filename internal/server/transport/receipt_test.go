package transport

import (
	"reflect"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
)

// TestReceiptsAreForwarded checks that a receipt arrives as the last stream of its commit, with or without events and
// actions.
func TestReceiptsAreForwarded(t *testing.T) {
	lim := limits.Default()
	forward := func(sent *event.Commit) (*event.Commit, []byte, error) {
		var w forwardCall
		(&commit{call: &event.Call{Commit: sent}}).fill(&w)
		c := wire.Write(nil)
		w.fields(&c)
		received := splitCall(c.Bytes())
		got, err := received.decodeCommit(&lim, nil)
		return got, c.Bytes(), err
	}
	r := event.Receipt{Key: "pair", Expected: 3, ID: "r", Data: []byte("{}")}
	action := func(topic string, expect event.Expect) *event.Commit {
		return event.NewSystem(topic, "k", expect, &event.Event{ID: "a", Type: "t", Data: []byte("d"), Tags: []string{"due"}}, nil)
	}
	for _, sent := range []*event.Commit{
		r.Commit(), commitOf("1", exactly(5), 10).With(r.Commit()), action(event.Outbox, event.Expect{}).With(r.Commit()),
		commitOf("1", exactly(5), 10).With(action(event.Timers, exactly(0))).With(action(event.Outbox, event.Expect{})).With(r.Commit()),
	} {
		got, encoded, err := forward(sent)
		if err != nil || !reflect.DeepEqual(got.Streams, sent.Streams) || got.Bytes != sent.Bytes {
			t.Fatalf("got %+v, %v; want %+v", got, err, sent)
		}
		var m peerv1.ForwardCall
		want := &peerv1.Receipt{Key: r.Key, ExpectedRevision: r.Expected, Id: r.ID, Data: r.Data}
		if err := proto.Unmarshal(encoded, &m); err != nil || !proto.Equal(m.GetReceipt(), want) {
			t.Errorf("the message has the receipt %v (%v)", m.GetReceipt(), err)
		}
	}
	for _, bad := range []event.Receipt{{Key: "pair"}, {ID: "r"}, {Key: strings.Repeat("k", maxReceiptBytes), ID: "r"}} {
		_, _, err := forward(bad.Commit())
		wantCode(t, err, errs.Invalid)
	}
	_, _, err := forward(action(event.Outbox, event.Expect{}).With(action(event.Outbox, event.Expect{})))
	wantCode(t, err, errs.Invalid)
}
