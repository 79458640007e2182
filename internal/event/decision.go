package event

import (
	"strconv"
	"time"

	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
)

// Pair is one metadata entry.
type Pair = handling.Pair

// CausationID is the metadata name for the ID of the command or event that caused an event.
const CausationID = "causation_id"

// CheckMetadata validates a command's metadata, sorted by name, against the limits for event metadata, to which it will
// be added. The error is errs.Invalid or errs.TooLarge.
func CheckMetadata(pairs []Pair, lim *limits.Limits) error {
	p := eventFields{metadata: make([]pair, 0, len(pairs))}
	for _, m := range pairs {
		p.metadata = append(p.metadata, pair{[]byte(m.Name), []byte(m.Value)})
	}
	if bad := p.metadataProblem(lim); bad != nil {
		return bad.forField("metadata")
	}
	return nil
}

// CheckCommand validates a command's key, name, ID and payload. The error is errs.Invalid or errs.TooLarge and names
// the field.
func CheckCommand(key, command, id string, p *Payload, lim *limits.Limits) error {
	if key == "" {
		return invalid("is required").forField("key")
	}
	if bad := textProblem([]byte(key), "key_bytes", lim.KeyBytes); bad != nil {
		return bad.forField("key")
	}
	if bad := typeProblem([]byte(command), lim); bad != nil {
		return bad.forField("command")
	}
	if id != "" {
		if bad := idProblem([]byte(id), lim); bad != nil {
			return bad.forField("id")
		}
	}
	return CheckPayload("payload", p, "event_bytes", lim.EventBytes)
}

// CheckPayload validates a payload against a size limit. The error is errs.Invalid or errs.TooLarge and names the
// field.
func CheckPayload(field string, p *Payload, limit string, maximum int) error {
	if len(p.Data) > maximum {
		return overLimit(limit, len(p.Data), maximum, "bytes").forField(field)
	}
	if p.ContentType != "" {
		if bad := contentTypeProblem([]byte(p.ContentType)); bad != nil {
			return bad.forField(field + ".content_type")
		}
	}
	if bad := textProblem([]byte(p.Type), "type", maxPayloadTypeBytes); bad != nil {
		return bad.forField(field + ".type")
	}
	return nil
}

// maxPayloadTypeBytes limits the length of a payload's type name.
const maxPayloadTypeBytes = 256

// Stamp holds the defaults for fields that the events of a decision leave empty.
type Stamp struct {
	// ID is the prefix of generated event IDs. The event's index is appended to it.
	ID string
	// Time is when the command arrived.
	Time time.Time
	// Metadata is the command's metadata, sorted by name. CausationID is the command's ID.
	Metadata    []Pair
	CausationID string
	// AllowsType reports whether the handler may emit an event type. If it is nil, all types are allowed.
	AllowsType func(typ []byte, version uint32) bool
}

// Stamper prepares the events of decisions. It reuses its buffers and is not safe for concurrent use.
type Stamper struct {
	scratch  []byte
	metadata []pair
	tags     [][]byte
	seen     dupFinder
}

// Prepare validates a decision's encoded events and converts them to canonical form. If end is set, it adds a
// tombstone. The result reuses list if that has the capacity, and size is the total of its bytes. Errors are the
// handler's fault: errs.Invalid and errs.TooLarge name the field, and errs.Unsupported means a field that this version
// does not know.
func (s *Stamper) Prepare(st *Stamp, raw [][]byte, end bool, list []Prepared, lim *limits.Limits) (events []Prepared, size int, err error) {
	n := len(raw)
	if end {
		n++
	}
	if n > lim.CommitEvents {
		return nil, 0, overLimit("commit_events", n, lim.CommitEvents, "events").forField("events")
	}
	rawBytes := 0
	for _, b := range raw {
		rawBytes += len(b)
	}
	slab := make([]byte, 0, rawBytes+n*s.maxOverhead(st))
	if events = list[:0]; cap(list) < n {
		events = make([]Prepared, 0, n)
	}
	for i, b := range raw {
		if events, slab, err = s.prepare(st, i, b, events, slab, lim); err != nil {
			return nil, 0, err
		}
	}
	if end {
		events, slab, err = s.tombstone(st, len(raw), events, slab, lim)
	}
	if len(slab) > lim.CommitBytes {
		return nil, 0, overLimit("commit_bytes", len(slab), lim.CommitBytes, "bytes in total").forField("events")
	}
	return events, len(slab), s.checkUniqueIDs(events, err)
}

// maxOverhead returns an upper bound for the bytes that st adds to an event.
func (s *Stamper) maxOverhead(st *Stamp) int {
	n := len(st.ID) + len(st.CausationID) + len(CausationID) + 64
	for _, m := range st.Metadata {
		n += len(m.Name) + len(m.Value) + 10
	}
	return n
}

// prepare validates the decision's event b, which has index i. It appends its canonical encoding to slab and the event
// to events, and returns both.
func (s *Stamper) prepare(st *Stamp, i int, b []byte, events []Prepared, slab []byte, lim *limits.Limits) ([]Prepared, []byte, error) {
	p := eventFields{metadata: s.metadata[:0], tags: s.tags[:0]}
	name, bad := p.scan(b)
	s.scratch = s.scratch[:0]
	if bad == nil && string(p.typ) == Tombstone {
		name, bad = "type", invalid("%s is reserved; to delete the entity, set the decision's delete field instead", Tombstone)
	}
	if bad == nil && st.AllowsType != nil && !st.AllowsType(p.typ, uint32(p.schemaVersion)) {
		name, bad = "type", invalid("%.80q (version %d) was not declared by the handler; list it in the events of the Hello message that the handler sends when it attaches", p.typ, p.schemaVersion)
	}
	if bad == nil {
		s.complete(st, i, &p)
		name, bad = p.check(lim, &s.seen)
	}
	s.metadata, s.tags = p.metadata, p.tags
	if bad != nil {
		return nil, nil, bad.forField("events[" + strconv.Itoa(i) + "]." + name)
	}
	start := len(slab)
	slab = p.append(slab)
	e := Prepared{Bytes: slab[start:len(slab):len(slab)]}
	e.ID, e.Type = idAndType(e.Bytes, len(p.id), len(p.typ))
	return append(events, e), slab, nil
}

// complete fills in the defaults for the fields that the event leaves empty.
func (s *Stamper) complete(st *Stamp, i int, p *eventFields) {
	if len(p.id) == 0 {
		s.scratch = strconv.AppendInt(append(append(s.scratch, st.ID...), '/'), int64(i), 10)
		p.id = s.scratch
	}
	if !p.hasTime && !st.Time.IsZero() {
		p.hasTime, p.seconds, p.nanos = true, st.Time.Unix(), int64(st.Time.Nanosecond())
	}
	own := len(p.metadata)
	for _, m := range st.Metadata {
		s.add(p, own, m.Name, m.Value)
	}
	if st.CausationID != "" {
		s.add(p, len(p.metadata), CausationID, st.CausationID)
	}
}

// add adds a metadata entry unless one of the first own entries has the same name.
func (s *Stamper) add(p *eventFields, own int, name, value string) {
	for _, m := range p.metadata[:own] {
		if string(m.name) == name {
			return
		}
	}
	p.metadata = append(p.metadata, pair{s.copyString(name), s.copyString(value)})
}

// copyString copies text into the scratch buffer, which is valid while one event is prepared.
func (s *Stamper) copyString(text string) []byte {
	start := len(s.scratch)
	s.scratch = append(s.scratch, text...)
	return s.scratch[start:len(s.scratch):len(s.scratch)]
}

// tombstone is like prepare for the tombstone that ends a decision which deletes the entity.
func (s *Stamper) tombstone(st *Stamp, i int, events []Prepared, slab []byte, lim *limits.Limits) ([]Prepared, []byte, error) {
	own := *st
	own.AllowsType = nil
	p := eventFields{metadata: s.metadata[:0], tags: s.tags[:0], typ: []byte(Tombstone)}
	s.scratch = s.scratch[:0]
	s.complete(&own, i, &p)
	name, bad := p.check(lim, &s.seen)
	s.metadata, s.tags = p.metadata, p.tags
	if bad != nil {
		return nil, nil, bad.forField("tombstone." + name)
	}
	start := len(slab)
	slab = p.append(slab)
	e := Prepared{Bytes: slab[start:len(slab):len(slab)]}
	e.ID, e.Type = idAndType(e.Bytes, len(p.id), len(p.typ))
	return append(events, e), slab, nil
}

// checkUniqueIDs rejects two events with the same ID and source.
func (s *Stamper) checkUniqueIDs(events []Prepared, err error) error {
	if err != nil {
		return err
	}
	if first, second, found := s.seen.duplicateEvents(events); found {
		return errs.New(errs.Invalid, "events[%d].id duplicates events[%d]; IDs must be unique", second, first).With("field", "events")
	}
	return nil
}
