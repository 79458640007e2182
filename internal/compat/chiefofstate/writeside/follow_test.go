package writeside

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
)

// TestNoDuplicatesAfterReconnect fails the read between two events of one batch and checks that earlier events are not
// redelivered.
func TestNoDuplicatesAfterReconnect(t *testing.T) {
	shard, topics := gatewaytest.NewShard(), gatewaytest.NewTopics("t")
	g := gateway.New(gateway.Options{Log: gatewaytest.Log(topics, shard), Topics: topics})
	enough := errors.New("enough")
	var got []uint64
	lost := false
	f := follower{gateway: g, spec: event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte("t")}}
	f.onReady = func() error {
		commit := gatewaytest.Commit(event.Expect{}, [2]string{"t", "a"}, [2]string{"t", "b"}, [2]string{"t", "c"})
		_, _, err := g.Append(t.Context(), gateway.Caller{}, commit)
		return err
	}
	f.onEvent = func(v *eventwire.View) error {
		if v.Offset == 2 && !lost {
			lost = true
			return errs.New(errs.NoLeader, "the shard has no leader")
		}
		if got = append(got, v.Offset); v.Offset == 3 {
			return enough
		}
		return nil
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := f.run(ctx); !errors.Is(err, enough) || !slices.Equal(got, []uint64{1, 2, 3}) {
		t.Errorf("%v came, and then %v", got, err)
	}
}
