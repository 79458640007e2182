package model

import (
	"fmt"
	"slices"
)

// Request is a request to erase an owner, a stream or an event.
type Request struct {
	Step       int
	Owner      string
	Topic, Key string
	// Note identifies the only event to erase, or is 0.
	Note int
	// OwnerFields is the ownership at the time of the request.
	OwnerFields []string
	// Found has the first note of each stream that the request has attributed to the owner.
	Found []int
	// FormerCopies has the keys that the request may have erased in a derived topic that had lost its source.
	FormerCopies []string
}

// Count is the range of a number in a receipt. It is exact unless a request has found only a tombstone, which may have
// expired, or a restore has repeated the requests, which it does in any order.
type Count struct{ Min, Max int }

// Plus returns the range of a sum.
func (c Count) Plus(other Count) Count { return Count{c.Min + other.Min, c.Max + other.Max} }

// Includes reports whether a number is in the range.
func (c Count) Includes(n uint64) bool { return c.Min <= int(n) && int(n) <= c.Max }

// Receipt is what is expected of the receipt for an owner or a stream.
type Receipt struct {
	// Request is the newest request.
	Request Request
	// First and Latest are the steps of the oldest and the newest request that the receipt may describe.
	First, Latest int
	// Changed is the last step that may have changed the receipt.
	Changed int
	// Due is set once the erasure has nothing to wait for.
	Due bool
	// Erased lists the notes that the requests have removed. No warning excuses one that remains.
	Erased []int
	// Events has the number of erased events, by key.
	Events map[string]Count
	// Allowed lists the warnings that the receipt may have, and Required those of them that it must have.
	Allowed, Required []Warning
}

// Warning describes a warning by its code and a name in its text.
type Warning struct{ Code, About string }

func (r *Receipt) count(key string, events Count) { r.Events[key] = r.Events[key].Plus(events) }

func (r *Receipt) allow(w Warning) { r.Allowed = append(r.Allowed, w) }

func (r *Receipt) require(w Warning) {
	r.allow(w)
	r.Required = append(r.Required, w)
}

// Subject identifies the receipt of the request.
func (r *Request) Subject() string {
	if r.Owner != "" {
		return r.Owner
	}
	if r.Note > 0 {
		return fmt.Sprintf("%s/%s event %d", r.Topic, r.Key, r.Note)
	}
	return r.Topic + "/" + r.Key
}

// Covers reports whether the user who made a request meant it to erase a note.
func (m *Model) Covers(r Request, note int) bool {
	n := m.Notes[note]
	if r.Owner != "" {
		return note < r.Step && n.Person == r.Owner
	}
	if r.Note > 0 {
		return note == r.Note
	}
	return note < r.Step && n.Topic == r.Topic && n.Key == r.Key
}

// EraseStream erases a key, including its earlier uses.
func (m *Model) EraseStream(topic, key string, now bool) {
	m.submit(&Request{Step: m.Step, Topic: topic, Key: key}, now)
	m.Audit = append(m.Audit, "Erase")
}

// EraseFirstEvent erases the oldest event of a review, which does not affect its copies.
func (m *Model) EraseFirstEvent(key string, now bool) {
	m.submit(&Request{Step: m.Step, Topic: Reviews, Key: key, Note: m.Events(Reviews, key)[0].Step}, now)
	m.Audit = append(m.Audit, "Erase")
}

// WasWritten reports whether any timeline has had a stream.
func (m *Model) WasWritten(topic, key string) bool {
	for _, n := range m.Notes {
		if n.Topic == topic && n.Key == key {
			return true
		}
	}
	return false
}

// withoutEvent returns a stream's events after the erasure of one. The newest cannot be erased, even by a restore.
func withoutEvent(events []Event, note int) []Event {
	return slices.DeleteFunc(slices.Clone(events), func(e Event) bool { return e.Step == note && e != events[len(events)-1] })
}

// EraseOwner erases every stream of which a readable event names a data subject.
func (m *Model) EraseOwner(person string, now bool) {
	m.submit(&Request{Step: m.Step, Owner: person, OwnerFields: m.Config.OwnerFields}, now)
	m.Audit = append(m.Audit, "EraseOwner")
}

// PassDeadlines records that enough time has passed for all erasures.
func (m *Model) PassDeadlines() {
	for _, receipt := range m.Receipts {
		receipt.Due = true
	}
}

// HasPendingErasures reports whether an erasure may be waiting for its deadline.
func (m *Model) HasPendingErasures() bool {
	for _, receipt := range m.Receipts {
		if !receipt.Due {
			return true
		}
	}
	return false
}

func (m *Model) submit(r *Request, now bool) {
	m.Requests = append(m.Requests, r)
	m.execute(r, now)
}

// execute carries out a request, for the first time or after a restore.
func (m *Model) execute(r *Request, now bool) {
	for _, key := range r.FormerCopies {
		m.markUncertain(key)
	}
	stream := m.Streams[r.Topic][r.Key]
	if r.Owner == "" && stream == nil {
		return
	}
	if r.Note > 0 && slices.Equal(withoutEvent(stream.Events, r.Note), stream.Events) {
		return
	}
	receipt := m.Receipts[r.Subject()]
	if receipt == nil {
		receipt = &Receipt{First: r.Step, Events: map[string]Count{}}
		if r.Topic == Customers && len(stream.Events) == 0 && stream.Deleted > 0 && !stream.OnlyDeleted {
			receipt.First = min(r.Step, stream.Deleted) // an owner's request has already named the key
		}
		m.Receipts[r.Subject()] = receipt
	}
	receipt.Request = *r
	receipt.Latest = r.Step
	receipt.Changed = m.Step
	receipt.Due = now
	receipt.Required = nil
	if r.Note > 0 {
		stream.Events = withoutEvent(stream.Events, r.Note)
		receipt.Erased = []int{r.Note}
		receipt.Events[r.Key] = Count{1, 1}
		m.recordLoss(r.Topic, CertainLoss)
		return
	}
	if r.Owner == "" {
		m.erase(r, r.Topic, r.Key, receipt)
		return
	}
	if !slices.Equal(r.OwnerFields, m.Config.OwnerFields) {
		receipt.require(Warning{Code: "restore_problem", About: "ownership"})
	}
	if m.Losses[Customers] != NoLoss && len(m.Events(Customers, r.Owner)) == 0 {
		receipt.allow(Warning{Code: "events_not_searched", About: "topic " + Customers})
		receipt.count(r.Owner, Count{}) // a stream that may have been lost gets a tombstone
	}
	m.erase(r, Customers, r.Owner, receipt)
	m.search(r, Orders, []string{"by"}, receipt)
	m.search(r, Reviews, r.OwnerFields, receipt)
}

// search erases an owner's streams in a topic. A stream with several owners is erased whole.
func (m *Model) search(r *Request, topic string, fields []string, receipt *Receipt) {
	m.expectGaps(topic, fields, receipt)
	matches := func(e Event) bool {
		namesOwner := e.Person == r.Owner && m.isNamedBy(e, fields...)
		return namesOwner || slices.Contains(r.Found, e.Step)
	}
	for key, stream := range m.Backup.Restored.State.Streams[topic] {
		erasedByOther := r.Step < m.Step && !slices.ContainsFunc(m.Events(topic, key), matches)
		if erasedByOther && slices.ContainsFunc(stream.Events, matches) {
			receipt.count(key, m.countEvents(r, topic, key))
		}
	}
	for key, stream := range m.Streams[topic] {
		if slices.ContainsFunc(stream.Events, matches) {
			r.Found = append(r.Found, stream.Events[0].Step)
			m.erase(r, topic, key, receipt)
		}
	}
}

// isNamedBy reports whether one of the fields names an event's owner, as stored or as migrated.
func (m *Model) isNamedBy(e Event, fields ...string) bool {
	asMigrated := e.Type == "Posted" && slices.Contains(fields, m.Config.AuthorField())
	return asMigrated || slices.Contains(fields, e.OwnerField)
}

// expectGaps adds the warnings about removed events, streams that have no owner, and fields that name none.
func (m *Model) expectGaps(topic string, fields []string, receipt *Receipt) {
	about := "topic " + topic
	unsearched := Warning{Code: "events_not_searched", About: about}
	switch m.lossOf(topic) {
	case PossibleLoss:
		receipt.allow(unsearched)
	case CertainLoss:
		receipt.require(unsearched)
	}
	if topic == Reviews && m.Config.DefeatsOwnership(fields) {
		receipt.require(Warning{Code: "expression_mismatch", About: about})
	}
	lackOwner := func(events []Event, fields ...string) bool {
		return len(events) > 0 && !slices.ContainsFunc(events, func(e Event) bool { return m.isNamedBy(e, fields...) })
	}
	unowned := Warning{Code: "stream_without_owner", About: about}
	ineffective := Warning{Code: "expression_without_owner", About: about}
	hasIneffectiveField := func(events []Event) bool {
		return slices.ContainsFunc(fields, func(field string) bool { return lackOwner(events, field) })
	}
	// A restore repeats the requests in any order, so each search may see any subset of the restored streams.
	if receipt.Request.Step < m.Step {
		for _, stream := range m.Backup.Restored.State.Streams[topic] {
			events := stream.Events
			for _, r := range m.Requests {
				events = withoutEvent(events, r.Note)
			}
			if lackOwner(events, fields...) {
				receipt.allow(unowned)
			}
			if hasIneffectiveField(events) {
				receipt.allow(ineffective)
			}
		}
		return
	}
	var all []Event
	for _, stream := range m.Streams[topic] {
		if lackOwner(stream.Events, fields...) {
			receipt.require(unowned)
		}
		all = append(all, stream.Events...)
	}
	if hasIneffectiveField(all) {
		receipt.require(ineffective)
	}
}

// countStored returns the number of events in the log, where another one follows Closed to delete the entity.
func countStored(events []Event) int {
	n := len(events)
	for _, e := range events {
		if e.Type == "Closed" {
			n++
		}
	}
	return n
}

// countEvents returns the number of events that a request reports for an existing stream.
func (m *Model) countEvents(r *Request, topic, key string) Count {
	stream := m.Streams[topic][key]
	if r.Step < m.Step {
		stream = m.Backup.Restored.State.Streams[topic][key]
	}
	switch n := countStored(stream.Events); {
	case n == 0:
		return Count{0, stream.Removed}
	case r.Step < m.Step:
		return Count{0, n}
	default:
		return Count{n, n}
	}
}

func (m *Model) erase(r *Request, topic, key string, receipt *Receipt) {
	stream := m.Streams[topic][key]
	if stream == nil {
		return
	}
	receipt.Erased = slices.Concat(receipt.Erased, notesOf(stream.Folded), notesOf(stream.Events))
	events := m.countEvents(r, topic, key)
	receipt.count(key, events)
	if topic == Reviews {
		m.eraseFormerCopies(r, key)
	}
	stream.OnlyDeleted = false
	if len(stream.Events) > 0 || stream.Deleted == 0 {
		m.Streams[topic][key] = &Stream{Deleted: m.Step, Removed: events.Max}
	}
	// A stream's receipt describes its newest erasure.
	if own := m.Receipts[topic+"/"+key]; own != nil {
		own.Latest = receipt.Latest
		own.Changed = m.Step
		own.Due = receipt.Due
		own.Events[key] = events
	}
}
