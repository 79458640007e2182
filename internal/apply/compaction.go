package apply

import (
	"context"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/resource"
)

// checkKeyCompaction rejects compaction by key for topics in which the newest event does not supersede the earlier
// ones.
func (tc *topicChecker) checkKeyCompaction(ctx context.Context, p *plan) error {
	var problems resource.Problems
	for c, t := range modified[*resource.Topic](p) {
		if t.Keep == nil || !t.Keep.Newest {
			continue
		}
		service := ""
		if tc.handlerService != nil {
			service = tc.handlerService(c.Name)
		}
		keyless, err := newestOf(ctx, tc.log, event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(c.Name)})
		if err != nil {
			return err
		}
		last, err := newestOf(ctx, tc.log, event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(c.Name)})
		if err != nil {
			return err
		}
		switch {
		case service != "":
			problems.Add(c.Problem("keep", "cannot be newest: service %s has a handler for this kind of entity, which needs earlier events; compact by snapshot instead, for example {state: order/3}", service))
		case last != nil && event.HasCausationID(last.Event):
			problems.Add(c.Problem("keep", "cannot be newest: the topic's events were produced by a handler, which needs earlier events; compact by snapshot instead, for example {state: order/3}"))
		case keyless != nil:
			problems.Add(c.Problem("keep", "cannot be newest: the topic has events without a key, and only one of them would be retained; append them with keys to another topic, or limit retention with keep.age, keep.bytes or keep.events instead"))
		}
	}
	return problems.Err()
}

// newestOf returns the newest event of a read, or nil if there is none.
func newestOf(ctx context.Context, log LogReader, of event.ReadSpec) (*logscan.Event, error) {
	e, err := logscan.Newest(ctx, log.Read, of)
	if errs.CodeOf(err) == errs.NotFound {
		return nil, nil
	}
	return e, err
}
