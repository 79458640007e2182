package retention

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/olddata"
	"github.com/gesta-db/gesta/internal/retention/receipt"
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
	Holders []receipt.Holder
	// Stalled names the subscriptions that have such data until they deliver again.
	Stalled []string
	// Outputs names the topics that may be derived from it, also indirectly. It is nil if they are unknown.
	Outputs []string
	// Former has the derived topics that no source keeps up to date, and that may have missed earlier tombstones.
	Former []receipt.Holder

	direct int // the number of first Holders that depend on the topic itself
}

// Unreached returns the holder for a place that has received a topic's events, but no tombstone for them. The owners'
// records of release 0.6 identify the topic only by this reason, so it must not change.
func Unreached(kind, name, topic string) receipt.Holder {
	return receipt.NewHolder(kind, name, "may have data from topic "+topic+" that the erasure does not reach; delete it there")
}

// CopiesOf returns the copies in everything that depends on a topic, directly or through derived topics. If erased is
// set, the events were erased, and the result omits the places that apply tombstones.
func (s *Erasures) CopiesOf(ctx context.Context, topic string, erased bool) Copies {
	return s.copiesOf(ctx, topic, erased, nil)
}

// copiesOf implements CopiesOf. related is the value of event.Erasure.Outputs.
func (s *Erasures) copiesOf(ctx context.Context, topic string, erased bool, related []string) (c Copies) {
	ctx, cancel := context.WithTimeout(ctx, lineageTimeout)
	defer cancel()
	type input struct {
		topic  string
		erased bool
	}
	dependents := s.o.Dependents(ctx)
	inputs := []input{{topic, erased}}
	c.Outputs = []string{}
	for i := 0; i < len(inputs); i++ {
		in := inputs[i]
		for _, d := range dependents(in.topic) {
			switch {
			case !in.erased:
				c.Holders = append(c.Holders, Unreached(d.Kind, d.Name, topic))
			case d.Residue != "":
				c.Holders = append(c.Holders, receipt.NewHolder(d.Kind, d.Name, d.Residue))
			case d.Stalled:
				c.Stalled = append(c.Stalled, d.Name)
			}
		}
		outputs, err := s.o.Lineage.outputs(ctx, in.topic, nil, time.Time{})
		if err != nil {
			c.Holders = append(c.Holders, topicHolder("*", "some topics could not be checked for derived events"))
			c.Outputs = nil
		}
		for _, o := range outputs {
			next := input{o.topic, in.erased && o.sameKeys && !o.formerKeys}
			if slices.Contains(inputs, next) || o.assumed && isUnrelated(related, o.topic) {
				continue
			}
			inputs = append(inputs, next)
			if c.Outputs != nil && !slices.Contains(c.Outputs, o.topic) {
				c.Outputs = append(c.Outputs, o.topic)
			}
			if !next.erased {
				c.Holders = append(c.Holders, Unreached(receipt.HolderTopic, o.topic, topic))
			} else if !o.followed {
				const lost = "has lost its source, and may have copies of streams that were removed earlier; see gesta erasures "
				c.Former = append(c.Former, topicHolder(o.topic, lost+topic))
			}
		}
		if i == 0 {
			c.direct = len(c.Holders)
		}
	}
	return c
}

// addIndirectCopies adds the dependents of a topic's derived topics to the facts of its erasures.
//
// Suppose that a source derives totals from people under other keys, and a subscription reads totals. It is no reader
// of people, but has data that no tombstone reaches.
func (s *Erasures) addIndirectCopies(ctx context.Context, topic string, facts []receipt.Facts) {
	found := map[string]Copies{}
	for i := range facts {
		f := &facts[i]
		hasTombstone := f.Record.Event == ""
		query := fmt.Sprintf("%t %#v", hasTombstone, f.Record.Outputs)
		copies, known := found[query]
		if !known {
			copies = s.copiesOf(ctx, topic, hasTombstone, f.Record.Outputs)
			found[query] = copies
		}
		f.Dependents = append(f.Dependents, copies.Holders[copies.direct:]...)
	}
}

// addRemainingCopies adds to each erasure's facts the dependents of the former derived topics that may still have its
// events.
//
// Suppose that a copy of the stream remains in the topic former, whose source has been deleted, and a subscription
// reads former. It has received no tombstone, although addIndirectCopies assumes so for a topic with the same keys.
func (s *Erasures) addRemainingCopies(ctx context.Context, topics [][]string, facts []receipt.Facts) {
	found := map[string][]receipt.Holder{}
	for i := range facts {
		for _, topic := range topics[i] {
			if _, known := found[topic]; !known {
				// The receipt has already checked the outputs that are only assumed.
				found[topic] = s.copiesOf(ctx, topic, false, []string{}).Holders
			}
			for _, h := range found[topic] {
				if h.Kind != receipt.HolderSource { // its topic is named
					facts[i].Dependents = append(facts[i].Dependents, h)
				}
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
	Oldest                     receipt.Oldest
	// Last is set only by ExpediteTopic.
	Last []event.Erasure

	deleted bool
	// inputs has the keys whose tombstones came from each input topic. That is empty if release 0.5 propagated them.
	inputs map[string][]string
}

// LostStreams reports whether a stream may have been deleted without an erasure request, also by a deletion in the input
// of a derived topic.
func (d *Deletions) LostStreams() bool { return d.deleted }

func (d *Deletions) add(f *receipt.Record) {
	if since := receipt.CopiesSince(&f.Erasure); !d.Recorded || since.Before(d.Oldest.Event) {
		d.Oldest.Event = since
	}
	if f.Event == "" {
		deleted := f.DeletionTime()
		d.Oldest.Deletion = earlier(deleted, cmp.Or(d.Oldest.Deletion, deleted))
	}
	d.Recorded = true
	d.KeyedEvents = d.KeyedEvents || f.Event != "" && f.Key != ""
	d.KeylessEvents = d.KeylessEvents || f.Event != "" && f.Key == ""
	for _, input := range olddata.InputsOf(&f.Erasure) {
		if d.inputs == nil {
			d.inputs = map[string][]string{}
		}
		d.inputs[input.Topic] = append(d.inputs[input.Topic], f.Key)
	}
	if !d.deleted {
		d.deleted = recordsDeletion(&f.Erasure)
	}
}

// Deletions returns the summary of a topic's records. Unlike ExpediteTopic, it changes nothing.
func (s *Erasures) Deletions(ctx context.Context, topic string) (d Deletions, _ error) {
	err := s.eachRecord(ctx, topic, nil, func(f *receipt.Record) bool {
		d.add(f)
		return true
	})
	if err != nil {
		return d, err
	}
	return s.addInputDeletions(ctx, d, topic)
}

// addInputDeletions completes the summary of a topic's records from the records that they name as their inputs. path has
// that topic, followed by those through which the call has reached it.
func (s *Erasures) addInputDeletions(ctx context.Context, d Deletions, path ...string) (Deletions, error) {
	s.assumeInputs(&d, path[0])
	for _, topic := range slices.Sorted(maps.Keys(d.inputs)) {
		for keys := range slices.Chunk(d.inputs[topic], maxErasuresPerCall) {
			if d.deleted || slices.Contains(path, topic) {
				break
			}
			var input Deletions
			err := s.eachRecord(ctx, topic, keys, func(f *receipt.Record) bool {
				input.add(f)
				return !input.deleted
			})
			if err == nil {
				input, err = s.addInputDeletions(ctx, input, append([]string{topic}, path...)...)
			}
			if err != nil {
				return d, err
			}
			d.deleted = input.deleted
		}
	}
	d.inputs = nil
	return d, nil
}

// assumeInputs attributes the tombstones that release 0.5 has propagated to a topic's present inputs. If it has none,
// they count as deletions.
func (s *Erasures) assumeInputs(d *Deletions, topic string) {
	keys := d.inputs[""]
	if len(keys) == 0 {
		return
	}
	delete(d.inputs, "")
	inputs := s.o.Lineage.inputTopics(topic)
	d.deleted = d.deleted || len(inputs) == 0
	for _, input := range inputs {
		d.inputs[input] = append(d.inputs[input], keys...)
	}
}

// inputTopics returns the topics from which the sources derive an output.
func (l *Lineage) inputTopics(output string) (set []string) {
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
