package peer

import (
	"context"
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// roundTrip sends v to a handler that returns it, and checks the bytes that travel in both directions.
func roundTrip[T any](t *testing.T, v T, wire string) {
	t.Helper()
	var mux Mux
	echo := NewMethod[T, T]("echo")
	echo.Handle(&mux, func(_ context.Context, v T) (T, error) { return v, nil })
	got, err := echo.Send(t.Context(), func(ctx context.Context, method string, request []byte) ([]byte, error) {
		response, err := mux.Serve(ctx, method, request)
		if string(request) != wire || string(response) != wire {
			t.Errorf("%T: sent %q and received %q, want %q", v, request, response, wire)
		}
		return response, err
	}, v)
	if err != nil || !cmp.Equal(got, v, protocmp.Transform()) {
		t.Errorf("got %v, %v; want %v", got, err, v)
	}
}

func TestEncodings(t *testing.T) {
	roundTrip(t, struct{ Shard int }{7}, `{"Shard":7}`)
	roundTrip(t, struct{}{}, `{}`)
	roundTrip(t, []byte("a"), `"YQ=="`)
	roundTrip(t, Raw("a"), "a")
	roundTrip(t, Empty{}, "")
	roundTrip(t, wrapperspb.String("a"), "\x0a\x01a")
	roundTrip(t, wrapperspb.String(""), "")
}

func TestServeErrors(t *testing.T) {
	var mux Mux
	NewMethod[int, int]("busy").Handle(&mux, func(context.Context, int) (int, error) { return 1, errs.New(errs.Busy, "busy") })
	for _, c := range []struct {
		method, body string
		want         errs.Code
	}{{"busy", "1", errs.Busy}, {"busy", "x", errs.Invalid}, {"other", "1", errs.Unsupported}} {
		if body, err := mux.Serve(t.Context(), c.method, []byte(c.body)); errs.CodeOf(err) != c.want || body != nil {
			t.Errorf("%s(%s) = %q, %v; want %s", c.method, c.body, body, err, c.want)
		}
	}
}

func TestDuplicateHandler(t *testing.T) {
	var mux Mux
	NewMethod[int, int]("one").Handle(&mux, nil)
	defer func() {
		if recover() == nil {
			t.Error("a second handler was accepted")
		}
	}()
	NewMethod[Raw, Raw]("one").Handle(&mux, nil)
}

func TestBroadcast(t *testing.T) {
	others := func(context.Context, string, []byte) []Result[Raw] {
		return []Result[Raw]{{"a", Raw("1"), nil}, {"b", nil, errs.New(errs.Unavailable, "down")}, {"c", Raw("x"), nil}}
	}
	count := NewMethod[Empty, int]("count")
	codes := map[string]errs.Code{}
	for _, r := range count.Broadcast(t.Context(), others, Empty{}) {
		codes[r.Node] = errs.CodeOf(r.Err)
	}
	if want := map[string]errs.Code{"a": "", "b": errs.Unavailable, "c": errs.Internal}; !reflect.DeepEqual(codes, want) {
		t.Errorf("got %v, want %v", codes, want)
	}
	if got := count.Collect(t.Context(), others, Empty{}); !reflect.DeepEqual(got, []int{1}) {
		t.Errorf("collected %v", got)
	}
}
