package writeside

import (
	"context"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/resource"
)

// applyRetryInterval is the delay between attempts to apply the topic resources.
const applyRetryInterval = 200 * time.Millisecond

// applyTopicsOnce applies the required topics, and preserves their other settings, such as the retention policy. Only the
// write handler may append to the entity topic. The first apply also makes the cluster start storing the intermediate
// states of commands with multiple events.
func (w *WriteSide) applyTopicsOnce(ctx context.Context, resources gestav1.ResourcesClient) error {
	list, err := resources.ListResources(ctx, &gestav1.ListResourcesRequest{Kind: resource.KindTopic})
	if err != nil {
		return err
	}
	names := []string{chiefofstate.Topic}
	if w.settings.Subscriptions {
		names = append(names, controlTopic)
	}
	q := &gestav1.ApplyResourcesRequest{Expect: &list.Change}
	for _, name := range names {
		spec, err := chiefofstate.TopicSpec(list, name)
		if err != nil {
			return err
		}
		if name == chiefofstate.Topic {
			spec.Writers = "handler"
		}
		if err := chiefofstate.AddTopic(q, name, spec); err != nil {
			return err
		}
	}
	_, err = resources.ApplyResources(ctx, q)
	return err
}

// applyTopics applies the topic resources, retrying until it succeeds or ctx is done. Commands with multiple events
// wait for it.
func (w *WriteSide) applyTopics(ctx context.Context, g *gateway.Gateway) {
	resources := gestav1.NewResourcesClient(g.AdminConn(internalCaller()))
	for logged := false; ctx.Err() == nil; {
		err := w.applyTopicsOnce(ctx, resources)
		if err == nil {
			return
		}
		if !logged && ctx.Err() == nil && errs.CodeOf(err) != errs.Conflict { // other nodes apply the same topics
			w.log.Warn("failed to apply the entity topic; commands with multiple events are waiting for it", "error", err)
			logged = true
		}
		_ = retry.Sleep(ctx, applyRetryInterval) // the loop checks ctx
	}
}
