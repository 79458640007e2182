package writeside

import (
	"context"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/gateway"
)

// applyRetryInterval is the delay between attempts to apply the topic resources.
const applyRetryInterval = 200 * time.Millisecond

// topicResources returns the YAML of the required topics. Only the write handler may append to the entity topic. The
// first apply also makes the cluster start storing the intermediate states of commands with multiple events.
func topicResources(s *chiefofstate.Settings) string {
	text := "kind: topic\nname: " + chiefofstate.Topic + "\nwriters: handler\n"
	if s.Subscriptions {
		text += "---\nkind: topic\nname: " + controlTopic + "\n"
	}
	return text
}

// applyTopics applies the topic resources, retrying until it succeeds or ctx is done. Commands with multiple events
// wait for it.
func (w *WriteSide) applyTopics(ctx context.Context, g *gateway.Gateway) {
	resources := gestav1.NewResourcesClient(g.AdminConn(internalCaller()))
	q := &gestav1.ApplyResourcesRequest{Files: []*gestav1.ResourceFile{{Name: "chief-of-state", Text: []byte(topicResources(w.settings))}}}
	for logged := false; ctx.Err() == nil; {
		_, err := resources.ApplyResources(ctx, q)
		if err == nil {
			return
		}
		if !logged && ctx.Err() == nil {
			w.log.Warn("failed to apply the entity topic; commands with multiple events are waiting for it", "error", err)
		}
		logged = true
		_ = retry.Sleep(ctx, applyRetryInterval) // the loop checks ctx
	}
}
