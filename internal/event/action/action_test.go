package action

import (
	"encoding/hex"
	"reflect"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
)

var sample = Action{
	ID: "id", From: Entity{"order", "o"}, To: Entity{"payment", "p"}, Revision: 3, Name: "n", Due: int64(70*time.Minute) + 1, Command: "C",
	Payload: event.Payload{ContentType: "a/b", Type: "T", Data: []byte("1")}, Metadata: []event.Pair{{Name: "m", Value: "v"}}, OnFailure: "F", Hops: 2,
}

func TestEncodingRoundTrips(t *testing.T) {
	for _, e := range []*event.Event{sample.OutboxEvent(), sample.SetEvent()} {
		if got, err := Decode(eventwire.AppendEvent(nil, e)); err != nil || !reflect.DeepEqual(got, &sample) {
			t.Errorf("%s: got %+v and error %v, want %+v", e.Type, got, err, sample)
		}
	}
	for _, data := range []string{"", "\x0a\x05id"} {
		if _, err := Decode(eventwire.AppendEvent(nil, &event.Event{ID: "a", Type: Set, Data: []byte(data)})); err == nil {
			t.Errorf("decoded %q", data)
		}
	}
}

func TestStoredFormIsStable(t *testing.T) {
	unnamed := sample
	unnamed.Name = ""
	for _, c := range []struct{ got, want string }{
		{hex.EncodeToString(sample.OutboxEvent().Data), "0a02696412056f726465721a016f22077061796d656e742a017030033a016e4081a0889c9e7a4a0143520b0a03612f621201541a01315a060a016d1201766201466802"},
		{NewID(sample.From, 3, "e", 1), "fe2f9ce2695f539908961e4814bc1bee"},
		{OutboxKey(sample.From, sample.To), "zlrrpUj8L4vQN06Qke6peg.aw_fBLAHTeEInaBMFTgtzg"},
		{sample.TimerKey(), "zlrrpUj8L4vQN06Qke6peg.cccReHTPLzn3Uont4xTAsw"},
		{unnamed.TimerKey(), Prefix(sample.From) + "id"},
		{sample.SetEvent().Tags[0], "due:70"},
	} {
		if c.got != c.want {
			t.Errorf("got %s, want %s", c.got, c.want)
		}
	}
	if Prefix(Entity{"a", "bc"}) == Prefix(Entity{"ab", "c"}) {
		t.Error("two senders have the same prefix")
	}
}
