package actionadmin

import (
	"context"
	"math"

	"github.com/gesta-db/gesta/internal/action/outbox"
	"github.com/gesta-db/gesta/internal/event"
)

// fieldSearch finds, for each wanted command of a kind, a field that a pending entry has and a build would drop.
type fieldSearch struct {
	kind    string
	wanted  func(command string) bool
	dropped func(command string, payload *event.Payload) string
	found   map[string]string // by command
}

// DroppedFields returns, by command, a field that a pending timer or an undelivered action sends to a kind and that a build
// would drop. dropped returns such a field of a payload, or "". It is called only for the wanted commands, whose entries
// are read again by each call.
func (f *CommandFinder) DroppedFields(
	ctx context.Context, kind string, wanted func(command string) bool, dropped func(string, *event.Payload) string,
) (map[string]string, error) {
	s := fieldSearch{kind: kind, wanted: wanted, dropped: dropped, found: map[string]string{}}
	err := f.eachIndex(ctx, kind, func(x *commandIndex, log actionLog) error { return s.search(ctx, x, log) })
	return s.found, err
}

// search adds the fields in one log.
func (s *fieldSearch) search(ctx context.Context, x *commandIndex, log actionLog) error {
	if err := x.update(ctx, log); err != nil {
		return err
	}
	first := uint64(math.MaxUint64)
	for u, span := range x.spans {
		if s.isOpen(u) {
			first = min(first, span.first)
		}
	}
	if first == math.MaxUint64 {
		return nil
	}
	var batch []*outbox.Entry
	fields := map[uint64]string{} // of the batch, by offset
	resolve := func() error {
		pending, err := log.pending(ctx, batch)
		for _, e := range pending {
			s.found[e.Command] = fields[e.Offset]
		}
		batch = batch[:0]
		clear(fields)
		return err
	}
	err := log.read(ctx, first-1, func(e *outbox.Entry) error {
		if !s.isOpen(commandUse{e.To.Kind, e.Command}) {
			return nil
		}
		if field := s.dropped(e.Command, &e.Payload); field != "" {
			batch = append(batch, e)
			fields[e.Offset] = field
		}
		if len(batch) < lookupBatch {
			return nil
		}
		return resolve()
	})
	if err != nil {
		return err
	}
	return resolve()
}

// isOpen reports whether a command is wanted, and no field has been found for it yet.
func (s *fieldSearch) isOpen(u commandUse) bool {
	return u.kind == s.kind && s.found[u.command] == "" && s.wanted(u.command)
}
