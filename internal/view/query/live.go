package query

import (
	"context"
	"crypto/sha256"
	"time"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/retry"
)

func errLiveEvents() error {
	return errInvalid("a live query cannot read the table events; define a view, or follow a read of the topic")
}

func errLiveSize() error {
	return errLimit("query_live_result", "the result of a live query is limited to %d rows and %d MiB; add a LIMIT", maxLiveRows, maxLiveBytes/limits.MiB)
}

// runLive runs a query again whenever its views have changed, and sends each result that differs from the last. It does not
// run while a result is being sent, so a slow client skips to the newest.
func (q *request) runLive(ctx context.Context, send func(*gestav1.QueryResponse) error) error {
	select {
	case q.live <- struct{}{}:
		defer func() { <-q.live }()
	default:
		return errs.New(errs.Busy, "this node already has %d live queries, a fixed limit; retry later, or use another node", q.Limits.Live).With("limit", "query_live")
	}
	var last [sha256.Size]byte
	sendIfChanged := func(result *gestav1.QueryResponse) error {
		b, err := proto.MarshalOptions{Deterministic: true}.Marshal(&gestav1.QueryResponse{Columns: result.Columns, Rows: result.Rows, Warnings: result.Warnings})
		sum := sha256.Sum256(b)
		if err != nil || sum == last {
			return err
		}
		last = sum
		return send(result)
	}
	for {
		started := time.Now()
		x, err := q.run(ctx, sendIfChanged)
		if err != nil {
			return err
		}
		if !q.stale && len(x.snapshot.Position) > 0 {
			q.after = x.snapshot.Position
		}
		if err := x.waitForChange(ctx, started.Add(liveInterval)); err != nil {
			return err
		}
	}
}

// waitForChange returns when a view has changed, but not before earliest. It fails as soon as the caller loses a permission.
func (x *execution) waitForChange(ctx context.Context, earliest time.Time) error {
	for _, v := range x.statement.views {
		grant, err := x.Gateway.Grant(x.caller, authz.Read, []byte(v.Topic))
		if err != nil {
			return err
		}
		defer grant.Release()
		var cancel context.CancelFunc
		ctx, cancel = grant.WithContext(ctx)
		defer cancel()
	}
	err := x.snapshot.WaitChange(ctx)
	if err == nil {
		err = retry.Sleep(ctx, time.Until(earliest))
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}
