package apply

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/exprcheck"
)

// Limits on the data from which the types of undeclared data are inferred.
const (
	maxSampledTopics = 8 // of one resource
	maxSampledEvents = 100
	maxSampledStates = 5 // each may call a handler
	maxSampledBytes  = 1 << 20
)

// typeNotes adds the findings of package exprcheck to the notes of an apply.
type typeNotes struct {
	*typeChecker
	log        LogReader
	access     Authorizer
	stateAfter stateFunc // may be nil
}

// noteFindings checks each resource against the declared types, and a modified one also against recent data.
func (tn *typeNotes) noteFindings(ctx context.Context, p *plan) {
	ctx, cancel := context.WithTimeout(ctx, applyTrialTimeout)
	defer cancel()
	var pending []*resource.Declaration
	for _, c := range p.changes {
		pending = append(pending, c.Declaration)
	}
	types := tn.typesWith(pending, nil, false)
	if p.started { // buildFindings checks the declared types
		types = exprcheck.NewCatalog(nil)
	}
	sample := tn.sampler(ctx, p)
	for _, c := range p.changes {
		isNoted := map[string]bool{}
		if !isStartedView(c.Declaration) {
			for _, f := range types.Check(c.Declaration) {
				isNoted[f.Field] = true
				c.note("warning: " + f.Note())
			}
		}
		if c.isUnchanged() || !slices.Contains(expressionKinds, c.Kind) {
			continue
		}
		topics := func() []string { return tn.sampledTopics(ctx, p, c.Declaration) }
		for _, f := range exprcheck.CheckSamples(c.Declaration, topics, sample) {
			if !isNoted[f.Field] {
				c.note("warning: " + f.Note())
			}
		}
	}
	tn.noteAffectedReaders(p, types, pending)
}

// noteAffectedReaders adds the findings of a topic's stored readers to one of its modified schemas or descriptor sets.
func (tn *typeNotes) noteAffectedReaders(p *plan, types *exprcheck.Catalog, pending []*resource.Declaration) {
	byTopic := map[string]*change{}
	for c, s := range modified[*resource.EventSchema](p) {
		byTopic[s.Topic] = c
	}
	for c := range modified[*resource.Descriptors](p) {
		byTopic[c.Name] = c
	}
	if len(byTopic) == 0 {
		return
	}
	readers := tn.sharedReaders(pending)
	for topic, c := range byTopic {
		for _, f := range findingsOn(types, topic, readers) {
			if f.Fails {
				c.note("warning: " + f.String())
			}
		}
	}
}

// sampledTopics returns the first topics of a resource that the caller may read, because a note describes their data.
func (tn *typeNotes) sampledTopics(ctx context.Context, p *plan, d *resource.Declaration) []string {
	topics := slices.DeleteFunc(slices.Collect(maps.Keys(p.topics())), func(topic string) bool {
		return !exprcheck.Reads(d, topic) || !tn.access.IsAllowed(admin.CallerOf(ctx), authz.Read, []byte(topic))
	})
	slices.Sort(topics)
	return topics[:min(len(topics), maxSampledTopics)]
}

// sampler returns the source of recent data for one apply. Its samples are empty once ctx is done.
func (tn *typeNotes) sampler(ctx context.Context, p *plan) exprcheck.Sampler {
	schemas := sync.OnceValue(p.after.schemaView)
	return func(topic string, ofStates bool) map[string][][]byte {
		newest := event.ReadSpec{
			Scope: event.ScopeTopic, Topic: []byte(topic), From: event.Point{Kind: event.End}, Backwards: true,
			Limit: maxSampledEvents,
		}
		if ofStates {
			return tn.sampleStates(ctx, newest)
		}
		return tn.sampleEvents(ctx, newest, schemas())
	}
}

func (tn *typeNotes) sampleEvents(ctx context.Context, spec event.ReadSpec, schemas event.SchemaView) map[string][][]byte {
	samples := map[string][][]byte{}
	size := 0
	for e, err := range logscan.Events(ctx, tn.log.Read, spec) {
		if err != nil || size > maxSampledBytes {
			break
		}
		v := e.View
		v.JSON = schemas.DataAsJSON
		if _, err := schemas.Latest(e.Encoded, &v); err != nil {
			continue
		}
		var scope filter.Scope
		scope.Set(&v, nil)
		if data := scope.Payload(); data.Kind == filter.JSON {
			samples[string(v.Type)] = append(samples[string(v.Type)], []byte(data.Text))
			size += len(data.Text)
		}
	}
	return samples
}

// sampleStates returns the states of the entities that have changed last. It stops at the first that is unavailable.
func (tn *typeNotes) sampleStates(ctx context.Context, spec event.ReadSpec) map[string][][]byte {
	topic := string(spec.Topic)
	hasHandler := tn.attached != nil && len(tn.attached.Builds(topic)) > 0 // otherwise stateAfter waits for one
	if tn.stateAfter == nil || !hasHandler {
		return nil
	}
	samples := map[string][][]byte{}
	seen := map[string]bool{}
	_, _ = findEvent(ctx, tn.log, spec, func(v *eventwire.View) (done bool) { // a sample can be incomplete
		key := string(v.Key)
		isNewest := !seen[key]
		seen[key] = true
		if !isNewest || string(v.Type) == event.Tombstone {
			return false
		}
		state, err := tn.stateAfter(ctx, topic, key, v.Revision, nil)
		if err != nil || state == nil || len(state.Data) > maxSampledBytes || !json.Valid(state.Data) {
			return true
		}
		samples[""] = append(samples[""], bytes.TrimSpace(state.Data))
		return len(samples[""]) == maxSampledStates
	})
	return samples
}
