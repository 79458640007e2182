package writeside

import (
	"context"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/live"
	"github.com/gesta-db/gesta/internal/gateway"
)

// declareAgain is the pause before the topic is declared once more.
const declareAgain = 200 * time.Millisecond

// topics says that nobody but the write handler adds events. With the first declaration the cluster also begins to keep
// the states between the events of one command.
func topics(s *chiefofstate.Settings) string {
	text := "kind: topic\nname: " + chiefofstate.Topic + "\nwriters: handler\n"
	if s.Subscriptions {
		text += "---\nkind: topic\nname: " + live.Topic + "\n"
	}
	return text
}

// declare has the topic declared, however long it takes: commands with several events wait for it.
func (w *WriteSide) declare(ctx context.Context, g *gateway.Gateway) {
	resources := gestav1.NewResourcesClient(g.As(self()))
	q := &gestav1.ApplyResourcesRequest{Files: []*gestav1.ResourceFile{{Name: "chief-of-state", Text: []byte(topics(w.settings))}}}
	for told := false; ctx.Err() == nil; {
		_, err := resources.ApplyResources(ctx, q)
		if err == nil {
			return
		}
		if !told && ctx.Err() == nil {
			w.log.Warn("failed to apply the entity topic; commands with multiple events are waiting for it", "error", err)
		}
		told = true
		select {
		case <-time.After(declareAgain):
		case <-ctx.Done():
		}
	}
}
