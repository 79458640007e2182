package maintain

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/view/rowmap"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// definitionLog holds the definitions of a topic's table that have been read from one shard.
type definitionLog struct {
	versions []rowmap.TableVersion
	end      position.Position
	problem  error // why the view cannot follow the table
}

// followDefinitions reads the definitions of a captured table up to at least an offset, and requests a reconciliation if its
// layout has changed. It fails while the view cannot follow the table.
func (r *runner) followDefinitions(ctx context.Context, m member, offset uint64) error {
	log := &m.lane.definitions
	known := m.Capture.NewestLayout.Load()
	if known != nil {
		offset = max(offset, known.Offset)
	}
	count := len(log.versions)
	err := r.readDefinitions(ctx, m.Plan.Topic, log, offset)
	if errs.CodeOf(err) == errs.Trimmed { // retention keeps the definitions of all retained rows
		*log = definitionLog{}
		count = 0
		err = r.readDefinitions(ctx, m.Plan.Topic, log, offset)
	}
	if len(log.versions) > count {
		var newest *rowmap.Layout
		newest, log.problem = rowmap.LayoutOf(log.versions)
		if log.problem == nil {
			m.Capture.NewestLayout.Store(newest)
			r.scheduler.wakeReconciler()
		}
	}
	if err == nil && len(log.versions) == 0 {
		return fmt.Errorf("no source has captured a table into topic %s yet; check the topic's name, and "+
			"`gesta sources list`", m.Plan.Topic)
	}
	return errors.Join(err, log.problem)
}

// readDefinitions adds the definitions of a topic's tables to log, up to at least an offset.
func (r *runner) readDefinitions(ctx context.Context, topic string, log *definitionLog, offset uint64) error {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	// The first read accepts any replica. If that is behind, the second waits for the end of the log.
	for _, removal := range []uint64{0, math.MaxUint64} {
		if log.end.Offset >= offset {
			break
		}
		spec := event.ReadSpec{
			Scope: event.ScopeTopic, Topic: []byte(event.Tables), KeyPrefix: []byte(topic + "/"), ReportEnd: true,
			From: r.point(tables.Cursor{History: log.end.History, Offset: log.end.Offset}),
		}
		for next, err := range logscan.Batches(ctx, r.readerSince(removal), spec) {
			if err != nil {
				return err
			}
			if err := log.add(next); err != nil {
				return err
			}
		}
	}
	return nil
}

// add adds the definitions in a batch.
func (l *definitionLog) add(next event.Batch) error {
	versions := l.versions
	for _, encoded := range next.Events {
		var e eventwire.Recorded
		if err := eventwire.DecodeRecorded(encoded, &e); err != nil {
			return err
		}
		if e.Type != tabledef.EventType {
			continue
		}
		documents := [][]byte{e.Data}
		// Retention may have deleted the definition before a rename from a to b, but not all row events that have a.
		// Without this copy, those rows would get NULL for b.
		if previous := e.Metadata[tabledef.MetadataPrevious]; previous != "" && len(versions) == 0 {
			documents = [][]byte{[]byte(previous), e.Data}
		}
		for _, document := range documents {
			t := &tabledef.Table{}
			if err := json.Unmarshal(document, t); err != nil {
				return fmt.Errorf("the table definition at offset %d is malformed: %w", e.Offset, err)
			}
			versions = append(versions, rowmap.TableVersion{Table: t, Offset: e.Offset, Recorded: e.RecordedTime.UnixNano()})
		}
	}
	l.versions = versions
	l.end = next.Position
	return nil
}
