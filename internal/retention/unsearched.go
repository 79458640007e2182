package retention

import (
	"context"
	"slices"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/event"
)

// A search cannot match removed events, so their copies are found from the resources that depend on their topic.

// Dependent is a resource that receives the events of a topic, or an earlier destination of one.
type Dependent struct {
	// Kind and Name are those of a Holder.
	Kind, Name string
	// Residue is that of a Reader.
	Residue string
	// Stalled is set for a subscription that is not delivering all streams.
	Stalled bool
}

// Copies lists the places that may have data of a topic's events.
type Copies struct {
	Holders []Holder
	// Stalled names the subscriptions that have such data until they deliver again.
	Stalled []string
	// Outputs names the topics that may be derived directly from it. It is nil if they are unknown.
	Outputs []string

	direct int // the number of first Holders that depend on the topic itself
}

// CopiesOf returns the copies in everything that depends on a topic, directly or through derived topics. If erased is
// set, the events were erased, and the result omits the places that apply tombstones.
func (s *Erasures) CopiesOf(ctx context.Context, topic string, erased bool) (c Copies) {
	ctx, cancel := context.WithTimeout(ctx, lineageTimeout)
	defer cancel()
	type input struct {
		topic  string
		erased bool
	}
	reason := "may have data from topic " + topic + " that the erasure does not reach; delete it there"
	dependents := s.o.Dependents(ctx)
	inputs := []input{{topic, erased}}
	for i := 0; i < len(inputs); i++ {
		in := inputs[i]
		for _, d := range dependents(in.topic) {
			switch {
			case !in.erased:
				c.Holders = append(c.Holders, Holder{d.Kind, d.Name, reason})
			case d.Residue != "":
				c.Holders = append(c.Holders, Holder{d.Kind, d.Name, d.Residue})
			case d.Stalled:
				c.Stalled = append(c.Stalled, d.Name)
			}
		}
		outputs, err := s.o.Lineage.outputs(ctx, in.topic, nil, time.Time{})
		if err != nil {
			c.Holders = append(c.Holders, Holder{HolderTopic, "*", "some topics could not be checked for derived events"})
		} else if i == 0 {
			c.Outputs = topicsOf(outputs)
		}
		for _, o := range outputs {
			next := input{o.topic, in.erased && o.sameKeys && !o.formerKeys}
			if slices.Contains(inputs, next) {
				continue
			}
			inputs = append(inputs, next)
			if !next.erased {
				c.Holders = append(c.Holders, Holder{HolderTopic, o.topic, reason})
			}
		}
		if i == 0 {
			c.direct = len(c.Holders)
		}
	}
	return c
}

func topicsOf(outputs []output) []string {
	topics := make([]string, len(outputs))
	for i, o := range outputs {
		topics[i] = o.topic
	}
	return topics
}

// addIndirectCopies adds the dependents of a topic's derived topics to its receipts.
func (s *Erasures) addIndirectCopies(ctx context.Context, topic string, receipts []*gestav1.Erasure) {
	found := map[bool]Copies{}
	for _, e := range receipts {
		hasTombstone := e.GetEventId() == ""
		copies, known := found[hasTombstone]
		if !known {
			copies = s.CopiesOf(ctx, topic, hasTombstone)
			found[hasTombstone] = copies
		}
		for _, h := range copies.Holders[copies.direct:] {
			same := func(named *gestav1.ErasureHolder) bool { return named.GetKind() == h.Kind && named.GetName() == h.Name }
			if !slices.ContainsFunc(e.Holders, same) {
				e.Holders = append(e.Holders, &gestav1.ErasureHolder{Kind: h.Kind, Name: h.Name, Reason: h.Reason})
			}
		}
	}
}

// Deletions summarizes the erasure records of a topic.
type Deletions struct {
	// Recorded is set if the topic has any deletion or erasure.
	Recorded bool
	// KeyedEvents and KeylessEvents are set if such events have been erased individually, which notifies no reader.
	KeyedEvents, KeylessEvents bool
	// Last is set only by ExpediteTopic.
	Last []event.Erasure

	deleted bool
	// hasCopies is set if a source has propagated a tombstone, and mayHideCopies if an owner's erasure may have replaced
	// the record of one.
	hasCopies, mayHideCopies bool
}

// LostStreams reports whether a stream may have been deleted without an erasure request, also by a deletion in the input
// of a derived topic.
func (d *Deletions) LostStreams() bool { return d.deleted }

func (d *Deletions) add(f *eraseResult) {
	d.Recorded = true
	d.KeyedEvents = d.KeyedEvents || f.Event != "" && f.Key != ""
	d.KeylessEvents = d.KeylessEvents || f.Event != "" && f.Key == ""
	d.hasCopies = d.hasCopies || f.Cause == event.CauseCopy || f.Cause == event.CauseUnknown && f.Tombstone != ""
	d.mayHideCopies = d.mayHideCopies || f.Cause == event.CauseOwner && followsRemoval(&f.Erasure)
	if !d.deleted {
		d.deleted = recordsDeletion(&f.Erasure)
	}
}

// Deletions returns the summary of a topic's records. Unlike ExpediteTopic, it changes nothing.
func (s *Erasures) Deletions(ctx context.Context, topic string) (d Deletions, _ error) {
	err := s.eachRecord(ctx, topic, nil, func(f *eraseResult) bool {
		d.add(f)
		return true
	})
	if err != nil {
		return d, err
	}
	return s.inheritDeletions(ctx, topic, d)
}

// inheritDeletions completes the summary of a topic's own records with the deletions that its inputs have propagated.
func (s *Erasures) inheritDeletions(ctx context.Context, topic string, d Deletions) (Deletions, error) {
	topics := []string{topic}
	for i := 0; i < len(topics) && !d.deleted; i++ {
		one := d
		if i > 0 {
			one = Deletions{}
			err := s.eachRecord(ctx, topics[i], nil, func(f *eraseResult) bool {
				one.add(f)
				return !one.deleted
			})
			if err != nil {
				return d, err
			}
		}
		inputIsGone := one.hasCopies && len(s.o.Lineage.appendInputs(nil, topics[i])) == 0
		d.deleted = one.deleted || inputIsGone
		if one.hasCopies || one.mayHideCopies {
			topics = s.o.Lineage.appendInputs(topics, topics[i])
		}
	}
	return d, nil
}

// appendInputs adds the topics from which the sources derive an output to a set.
func (l *Lineage) appendInputs(set []string, output string) []string {
	for _, r := range l.Sources() {
		source, err := r.Source()
		if err != nil || source.Events == nil || source.Topic != output {
			continue
		}
		for _, topic := range l.Topics() {
			if source.Events.Reads(topic) && !slices.Contains(set, topic) {
				set = append(set, topic)
			}
		}
	}
	return set
}
