package retention

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/retention/receipt"
)

// A source propagates an erasure to its current output. The erasure itself reaches the topics that sources wrote
// earlier, but erases a stream there only if all of its events are known to be copies. The receipt names the rest.

const (
	// lineageTimeout limits the search for derived copies, so that an unavailable shard does not block an erasure.
	lineageTimeout = 10 * time.Second
	// streamSearchTimeout is the part of that time in which individual streams are searched for unknown outputs.
	streamSearchTimeout = lineageTimeout / 2
	// propagationTimeout is how long an immediate erasure waits for sources to propagate it. Files that receive the
	// tombstone later are rewritten on the usual schedule.
	propagationTimeout = 5 * time.Second
	// outputsTimeout and maxRecordedOutputs limit the list of derived topics that is stored with a request.
	outputsTimeout     = 2 * time.Second
	maxRecordedOutputs = 16
)

// derivedCopy identifies the streams of a derived topic that an erasure reaches.
type derivedCopy struct {
	output
	input string
	keys  []string
}

// topicHolder returns the holder for a topic that may have copies.
func topicHolder(topic, reason string) receipt.Holder {
	return receipt.NewHolder(receipt.HolderTopic, topic, reason)
}

// omissions holds, by key, the copies that a request has not erased as it asked. The response must name them, because the
// erasure removes the evidence from which a later receipt could.
type omissions map[string][]receipt.Holder

// add records that the given streams of a topic were omitted.
func (o omissions) add(topic, reason string, keys ...string) {
	for _, key := range keys {
		if h := topicHolder(topic, reason); !slices.Contains(o[key], h) {
			o[key] = append(o[key], h)
		}
	}
}

// findCopies returns the direct and indirect copies of the streams that the requests erase, each after its input. It
// must be called before they are erased. It adds what it cannot read to omitted, and the outputs of each topic that
// it has searched completely to searched.
func (l *Lineage) findCopies(
	ctx context.Context, requests []eraseRequest, omitted omissions, searched map[string][]output,
) []derivedCopy {
	if requests[0].Event != "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lineageTimeout)
	defer cancel()
	all := []derivedCopy{{output: output{topic: requests[0].Topic}}}
	type stream struct{ topic, key string }
	found := map[stream]bool{}
	for i := range requests {
		all[0].keys, found[stream{all[0].topic, requests[i].Key}] = append(all[0].keys, requests[i].Key), true
	}
	deadline := time.Now().Add(streamSearchTimeout)
	for i := 0; i < len(all); i++ {
		input := all[i]
		outputs, err := l.outputs(ctx, input.topic, input.keys, deadline)
		if err != nil {
			omitted.add("*", "some topics could not be checked for derived events: "+err.Error(), input.keys...)
		} else {
			searched[input.topic] = append(searched[input.topic], outputs...)
		}
		for _, o := range outputs {
			var keys []string
			for _, key := range input.keys {
				s := stream{o.topic, key}
				if found[s] {
					continue
				}
				reached, reason := l.reaches(ctx, input.topic, &o, key)
				if reached {
					keys = append(keys, key)
					found[s] = true
				} else if reason != "" {
					omitted.add(o.topic, reason, key)
				}
			}
			if o.paused = o.paused || input.paused && o.followed; len(keys) > 0 {
				all = append(all, derivedCopy{o, input.topic, keys})
			}
		}
	}
	return all[1:]
}

// allOutputs returns the value for event.Erasure.Outputs. searched has the direct outputs of some topics.
func (l *Lineage) allOutputs(ctx context.Context, topic string, keys []string, searched map[string][]output) []string {
	deadline := time.Now().Add(outputsTimeout)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	topics := []string{topic}
	for i := 0; i < len(topics); i++ {
		outputs, known := searched[topics[i]]
		var err error
		if !known {
			outputs, err = l.outputs(ctx, topics[i], keys, deadline)
		}
		for _, o := range outputs {
			if !slices.Contains(topics, o.topic) {
				topics = append(topics, o.topic)
			}
		}
		if err != nil || len(topics) > maxRecordedOutputs {
			return nil
		}
	}
	return topics[1:]
}

// reaches reports whether the erasure of a stream of input includes the stream with the same key in an output.
// Otherwise, reason describes any copies that remain there.
func (l *Lineage) reaches(ctx context.Context, input string, o *output, key string) (reached bool, reason string) {
	if !o.sameKeys || o.followed {
		return o.sameKeys, ""
	}
	switch c, err := l.inspect(ctx, input, o, key); {
	case err != nil:
		return false, "it could not be checked for derived events: " + err.Error()
	case c.isCopy(), c == origins{erased: true} && !o.assumed:
		return true, ""
	case c.copied > 0:
		return false, fmt.Sprintf("its stream has both copies and other events, so it is not erased; run \"gesta read %s\" "+
			"and erase the copies", usertext.ShellWord(o.topic+"/"+key))
	}
	return false, ""
}

// erasableCopies returns the result of findCopies without the Kafka-backed topics, which only the receipt names. It
// also sets the requests' Outputs.
func (s *Erasures) erasableCopies(ctx context.Context, requests []eraseRequest, omitted omissions) []derivedCopy {
	searched := map[string][]output{}
	copies := s.o.Lineage.findCopies(ctx, requests, omitted, searched)
	if !requests[0].Dry {
		var keys []string
		for i := range requests {
			keys = append(keys, requests[i].Key)
		}
		outputs := s.o.Lineage.allOutputs(ctx, requests[0].Topic, slices.Compact(keys), searched)
		for i := range requests {
			requests[i].Outputs = outputs
		}
	}
	return slices.DeleteFunc(copies, func(c derivedCopy) bool {
		_, err := s.topic(ctx, c.topic)
		return errs.CodeOf(err) == errs.Unsupported
	})
}

// awaitsSource reports whether a request leaves it to a source to erase the copy. A restore pauses the sources.
func (c *derivedCopy) awaitsSource(q *eraseRequest) bool { return c.followed && q.Repeats.IsZero() }

// requests returns a request for each stream of c, given the requests for the original streams.
func (c *derivedCopy) requests(originals []eraseRequest) []eraseRequest {
	byKey := map[string]*eraseRequest{}
	for i := range originals {
		byKey[originals[i].Key] = &originals[i]
	}
	all := make([]eraseRequest, len(c.keys))
	for i, key := range c.keys {
		q := byKey[key]
		all[i] = eraseRequest{
			Topic: c.topic, Key: key, Erase: true, Now: q.Now, Expedite: c.awaitsSource(q), ID: q.ID,
			Cause: q.Cause, Repeats: q.Repeats, Outputs: q.Outputs,
		}
		if c.followed {
			all[i].Cause = event.CauseCopy
		}
		if !c.awaitsSource(q) {
			all[i].ID = copyTombstoneID(c.input, q.ID)
		}
	}
	return all
}

// eraseCopies erases the copies that no source will erase, and reports whether there are any.
func (s *Erasures) eraseCopies(ctx context.Context, requests []eraseRequest, copies []derivedCopy) (erased bool, _ error) {
	q := &requests[0]
	for _, c := range slices.Backward(copies) {
		if c.awaitsSource(q) {
			continue
		}
		results, err := s.execute(ctx, c.requests(requests))
		readable := slices.ContainsFunc(results, func(e receipt.Record) bool { return e.Asked && !e.Removed })
		if readable && !q.Repeats.IsZero() {
			err = errNotHidden(c.topic)
		}
		if err != nil && errs.CodeOf(err) != errs.NotFound {
			return false, fmt.Errorf("the events of %s were not erased, because erasing their copies in topic %s failed; repeat the request: %w", q.Topic, c.topic, err)
		}
		erased = true
	}
	return erased, nil
}

// eraseWithCopies executes requests and applies them to the copies of their streams. A copy in a former derived topic is
// recognized by its input events, so it is erased before them, which lets a retry find the remaining copies.
func (s *Erasures) eraseWithCopies(ctx context.Context, requests []eraseRequest, copies []derivedCopy) ([]receipt.Record, error) {
	q := requests[0]
	if q.Dry {
		return s.execute(ctx, requests)
	}
	erasedCopy, err := s.eraseCopies(ctx, requests, copies)
	if err != nil {
		return nil, err
	}
	all, err := s.execute(ctx, requests)
	if err != nil && erasedCopy {
		return nil, fmt.Errorf("the copies in former derived topics were erased, but erasing the events of %s failed: %w", q.Topic, err)
	}
	return all, err
}

// notExpeditedReason describes a copy to which expediteCopies could not pass the deadline. Owners' records store it,
// and IsDelayedCopy recognizes it, so it must not change.
const notExpeditedReason = "its copy is not being erased immediately; repeat the request once its source has caught up"

// expediteCopies passes the deadline of an immediate erasure on to the copies to which a source propagates it. It adds
// those that it cannot reach to omitted. Their files are rewritten on the usual schedule.
func (s *Erasures) expediteCopies(ctx context.Context, requests []eraseRequest, copies []derivedCopy, omitted omissions) {
	deadline := time.Now().Add(propagationTimeout)
	reading, cancel := context.WithTimeout(ctx, lineageTimeout)
	defer cancel()
	for _, c := range copies {
		if !c.awaitsSource(&requests[0]) {
			continue
		}
		until := deadline
		if c.paused {
			until = time.Time{}
		}
		for _, key := range c.keys {
			arrived := s.o.Lineage.awaitTombstone(reading, c.topic, key, until)
			if !arrived {
				omitted.add(c.topic, notExpeditedReason, key)
			}
		}
		if _, err := s.execute(ctx, c.requests(requests)); err != nil && errs.CodeOf(err) != errs.NotFound {
			omitted.add(c.topic, notExpeditedReason, c.keys...)
		}
	}
}

// awaitTombstone reports whether a stream is empty or ends with the tombstone of an erasure. It waits for that until the
// deadline.
func (l *Lineage) awaitTombstone(ctx context.Context, topic, key string, deadline time.Time) bool {
	last := event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(topic), Key: []byte(key), From: event.Point{Kind: event.End}, Backwards: true, Limit: 1}
	for {
		pending := false
		err := l.each(ctx, last, func(e *eventwire.Recorded) error {
			pending = !removesHistory(e)
			return nil
		})
		if err != nil || !pending {
			return err == nil
		}
		if time.Now().After(deadline) || retry.Sleep(ctx, leaderRetryInterval) != nil {
			return false
		}
	}
}

// erasesOthersReason explains the effect of an erasure on an output for which erasesOthers is true.
const erasesOthersReason = "the erasure removes its whole stream with the same key, including any events derived from its other inputs"

// erasedWith returns the former derived topics in which a stream's copy is erased with it, and the derived topics in
// which other events may be erased too.
func erasedWith(copies []derivedCopy, e *receipt.Record) (holders []receipt.Holder) {
	for _, c := range copies {
		switch {
		case !slices.Contains(c.keys, e.Key):
		case !c.followed:
			holders = append(holders, topicHolder(c.topic, "the erasure includes the copy in this former derived topic"))
		case c.erasesOthers() && e.Asked:
			holders = append(holders, topicHolder(c.topic, erasesOthersReason))
		}
	}
	return holders
}

// holders returns, for each erasure of a topic, the former derived topics that have or had a copy of its events, and
// the derived topics in which it may remove other events too. It includes the result of rowCopies. known is
// the value of Copies.Outputs at the time of the erasures, or nil. remaining names the topics that may still have a copy.
func (l *Lineage) holders(
	ctx context.Context, input string, erasures []receipt.Record, known []string,
) (all [][]receipt.Holder, remaining [][]string) {
	all = l.rowCopies(ctx, input, erasures)
	remaining = make([][]string, len(erasures))
	if len(erasures) == 0 {
		return all, remaining
	}
	ctx, cancel := context.WithTimeout(ctx, lineageTimeout)
	defer cancel()
	keys := make([]string, len(erasures))
	for i := range erasures {
		keys[i] = erasures[i].Key
	}
	outputs, err := l.outputsWithSameKeys(ctx, input, slices.Compact(keys))
	for i := range erasures {
		if err != nil {
			all[i] = append(all[i], topicHolder("*", "some topics could not be checked for derived events: "+err.Error()))
		}
		related := known
		if related == nil {
			related = erasures[i].Outputs
		}
		for _, o := range outputs {
			o.unrelated = isUnrelated(related, o.topic)
			o.indirect = len(related) > 0
			if o.input != input && isUnrelated(related, o.input) {
				continue
			}
			reason, remains := l.copyReason(ctx, o.input, erasures[i].Key, &o.output)
			if remains {
				remaining[i] = append(remaining[i], o.topic)
			}
			if reason != "" {
				all[i] = append(all[i], topicHolder(o.topic, reason))
			}
			if o.erasesOthers() && erasures[i].Event == "" {
				all[i] = append(all[i], topicHolder(o.topic, erasesOthersReason))
			}
		}
	}
	return all, remaining
}

// isUnrelated reports whether a topic was not among the outputs at the time of an erasure, which are nil if unknown.
func isUnrelated(outputs []string, topic string) bool {
	return outputs != nil && !slices.Contains(outputs, topic)
}

// outputsWithSameKeys returns the outputs of a topic, and recursively those of each output that keeps the keys.
func (l *Lineage) outputsWithSameKeys(ctx context.Context, topic string, keys []string) (all []derivedCopy, failure error) {
	deadline := time.Now().Add(streamSearchTimeout)
	inputs := []string{topic}
	for i := 0; i < len(inputs); i++ {
		outputs, err := l.outputs(ctx, inputs[i], keys, deadline)
		failure = cmp.Or(failure, err)
		for _, o := range outputs {
			visited := slices.Contains(inputs, o.topic)
			if !visited || !o.assumed {
				all = append(all, derivedCopy{output: o, input: inputs[i]})
			}
			if !visited && o.sameKeys {
				inputs = append(inputs, o.topic)
			}
		}
	}
	return all, failure
}

// copyReason describes the copies of erased events in an output that no source accounts for. It returns "" if there are
// none. remains is set if the erasure does not remove them.
func (l *Lineage) copyReason(ctx context.Context, input, key string, o *output) (reason string, remains bool) {
	if o.formerKeys {
		return "it has events that were derived from topic " + input + " under different keys; erase those derived from this stream", true
	}
	if o.followed || !o.sameKeys {
		return "", false
	}
	stream := usertext.ShellWord(o.topic + "/" + key)
	switch c, err := l.inspect(ctx, input, o, key); {
	case err != nil:
		return "it could not be checked for derived events: " + err.Error(), true
	case c.copied > 0:
		return fmt.Sprintf("it has events that may have been derived from the erased ones; run \"gesta read %s\" and erase those that were", stream), true
	case c.unknown > 0 && (!o.unrelated || o.indirect):
		return fmt.Sprintf("it has events whose origin is no longer known; run \"gesta read %s\", and erase them only if they were derived from topic %s", stream, input), true
	case c.erased && !(o.assumed && o.unrelated):
		return fmt.Sprintf("its copy of the stream is no longer readable; "+
			"run \"gesta erasures %s\" to check whether its files have been rewritten", stream), false
	case o.untraced && !o.unrelated:
		return "it has events that a deleted source derived from an unknown topic; if that was " + input + ", erase those derived from this stream", true
	}
	return "", false
}
