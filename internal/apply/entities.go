package apply

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// evidence is a reason to believe that a topic stores entities, which no resource declares. The zero value means that
// there is none. Any evidence causes a warning, but only certain evidence causes a problem.
type evidence struct {
	reason  string
	certain bool
}

var (
	decidedEvents = evidence{reason: "a handler produced its events", certain: true}
	// A handler can choose its own event IDs, and any producer can set a causation ID.
	causedEvents     = evidence{reason: "its events have causation IDs, as those of a handler do"}
	unreadableEvents = evidence{reason: "its events cannot be checked now"}
	// The topic may have a new purpose.
	replacedDefinition = evidence{reason: "its previous definition has keep.state or writers: handler"}
)

// String describes the evidence as the predicate of a sentence about the topic.
func (e evidence) String() string {
	if e.certain {
		return "stores entities (" + e.reason + ")"
	}
	return "may store entities (" + e.reason + ")"
}

const (
	// evidenceEvents and evidenceBytes limit the sample at each end of a topic, because it is taken periodically.
	evidenceEvents = 200
	evidenceBytes  = 1 << 20
	// evidenceTimeout lets a request finish while a shard has no leader.
	evidenceTimeout = 3 * time.Second
)

// evidenceOf returns the evidence in one event. By default, a handler's event has the command's ID as its causation
// ID, and as the prefix of its own.
func evidenceOf(v *eventwire.View) evidence {
	var e event.Event
	if eventwire.AliasEvent(v.Event, &e) != nil || e.Type == event.Tombstone { // a deletion needs no handler
		return evidence{}
	}
	switch cause := e.Metadata[event.CausationID]; {
	case cause == "":
		return evidence{}
	case strings.HasPrefix(e.ID, cause+"/"):
		return decidedEvents
	}
	return causedEvents
}

// entityFinder looks for evidence of entities outside of the resources.
type entityFinder struct {
	log            LogReader
	handlerService func(kind string) string
}

// handlerEvidence returns evidence if a handler for the topic is attached to any node.
func (f entityFinder) handlerEvidence(topic string) evidence {
	if f.handlerService == nil {
		return evidence{}
	}
	service := f.handlerService(topic)
	if service == "" {
		return evidence{}
	}
	return evidence{reason: "service " + service + " has attached a handler", certain: true}
}

// eventEvidence searches a topic's newest and oldest events for one that a handler produced.
func (f entityFinder) eventEvidence(ctx context.Context, topic string) (found evidence, err error) {
	ctx, cancel := context.WithTimeout(ctx, evidenceTimeout)
	defer cancel()
	oldest := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(topic), Limit: evidenceEvents}
	newest := oldest
	newest.From = event.Point{Kind: event.End}
	newest.Backwards = true
	for _, spec := range []event.ReadSpec{newest, oldest} {
		size := 0
		_, err = findEvent(ctx, f.log, spec, func(v *eventwire.View) bool {
			size += len(v.Event)
			found = cmp.Or(evidenceOf(v), found)
			return found.certain || size >= evidenceBytes
		})
		if errs.CodeOf(err) == errs.NotFound {
			return found, nil
		}
		if err != nil || found.certain {
			break
		}
	}
	return found, err
}
