package eventwire

import (
	"bytes"
	"slices"
	"testing"

	"pgregory.net/rapid"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// A read adds its fields to a stored event in any order. Released decoders require the result to be ascending.
func TestCallerStaysLast(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		e := anyEvent(t)
		caller := Caller{Subject: rapid.StringN(1, 200, -1).Draw(t, "subject"), Via: rapid.String().Draw(t, "via")}
		state := anyState(t)
		want, err := deterministic.Marshal(&gestav1.RecordedEvent{
			Event: toProto(&e), Offset: 1, State: stateToProto(state), EndsCommit: true,
			Caller: &gestav1.Caller{Subject: caller.Subject, Via: caller.Via},
		})
		if err != nil {
			t.Fatal(err)
		}
		plain := AppendRecorded(nil, AppendEvent(nil, &e), 1, 0, nil, nil, 0)
		stored := slices.Clip(AppendCaller(plain, caller))
		if got := SizeCaller(caller); got != len(stored)-len(plain) {
			t.Fatalf("size %d, want %d", got, len(stored)-len(plain))
		}
		withState := func(b []byte) []byte {
			if state == nil {
				return b
			}
			return AppendState(b, state)
		}
		for _, got := range [][]byte{AppendEndsCommit(withState(stored)), withState(AppendEndsCommit(stored))} {
			if !bytes.Equal(got, want) {
				t.Fatalf("got %x, want %x", got, want)
			}
		}
		var r Recorded
		if err := DecodeRecorded(want, &r); err != nil || r.Caller != caller {
			t.Fatalf("decoded %v: %v", r.Caller, err)
		}
		var v View
		if err := ViewRecorded(want, &v); err != nil || v.Caller() != caller {
			t.Fatalf("viewed %v: %v", v.Caller(), err)
		}
	})
}
