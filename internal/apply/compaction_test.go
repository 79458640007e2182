package apply

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// newestLog is a Log whose topic ends with the given event.
type newestLog struct {
	Log
	key   string
	event *event.Event
}

// newestReader returns that event once.
type newestReader struct {
	event.Reader
	left, returned [][]byte
}

func (r *newestReader) Next(context.Context) (event.Batch, error) {
	if len(r.left) == 0 {
		return event.Batch{}, io.EOF
	}
	b := event.Batch{Events: r.left}
	r.left, r.returned = nil, r.left
	return b, nil
}

// Close invalidates the events, as the reader of another node does.
func (r *newestReader) Close() {
	for _, e := range r.returned {
		clear(e)
	}
}

func (l *newestLog) Read(_ context.Context, of event.ReadSpec) (event.Reader, error) {
	if l.event == nil {
		return nil, errs.New(errs.NotFound, "there is no topic")
	}
	if of.Scope == event.ScopeStream && string(of.Key) != l.key {
		return &newestReader{}, nil
	}
	recorded := eventwire.AppendRecorded(nil, eventwire.AppendEvent(nil, l.event), 1, 1, []byte("prices"), []byte(l.key), 1)
	return &newestReader{left: [][]byte{recorded}}, nil
}

// TestKeyCompactionIsRejected checks that compaction by key is rejected if the newest event does not supersede earlier
// ones.
func TestKeyCompactionIsRejected(t *testing.T) {
	plain, decided := &event.Event{ID: "1", Type: "Price"}, &event.Event{ID: "1", Type: "Price", Metadata: map[string]string{event.CausationID: "c"}}
	for _, c := range []struct {
		log     newestLog
		service string
		refused string
	}{
		{newestLog{}, "", ""},
		{newestLog{key: "a", event: plain}, "", ""},
		{newestLog{event: plain}, "", "events without a key, and only one of them would be retained"},
		{newestLog{key: "a", event: decided}, "", "produced by a handler"},
		{newestLog{key: "a", event: plain}, "shop", "service shop has a handler for this kind"},
	} {
		all, err := resource.Read(resource.File{Text: []byte("kind: topic\nname: prices\nkeep: newest\n")})
		if err != nil {
			t.Fatal(err)
		}
		s := topicChecker{log: &c.log, handlerService: func(string) string { return c.service }}
		err = s.checkKeyCompaction(t.Context(), planOf(t, nil, creation(all[0])))
		if c.refused == "" && err == nil {
			continue
		}
		if errs.CodeOf(err) != errs.Invalid || c.refused == "" || !strings.Contains(err.Error(), c.refused) {
			t.Errorf("%+v: %v", c.log, err)
		}
	}
}

// TestSnapshotMismatchIsNoted checks the note for compaction by a snapshot type that the handler does not write.
func TestSnapshotMismatchIsNoted(t *testing.T) {
	for state, noted := range map[string]bool{"order/4": false, "order/3": true, "ordre/4": true, "": false} {
		s := topicChecker{snapshotType: func(string) (string, uint32) { return "order", 4 }}
		if got := s.snapshotMismatch("orders", &resource.RetentionPolicy{State: state}); strings.Contains(got, "writes snapshots of type order/4") != noted {
			t.Errorf("%s: %q", state, got)
		}
	}
	s := topicChecker{snapshotType: func(string) (string, uint32) { return "", 0 }}
	if got := s.snapshotMismatch("orders", &resource.RetentionPolicy{State: "order/3"}); got != "no connected handler reports its snapshot type; entities without a snapshot of type order/3 are not compacted" {
		t.Errorf("without a handler: %q", got)
	}
}
