package receipt

import (
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

func (r *Receipt) warn(warnings ...notice.Notice) { r.Warnings = append(r.Warnings, warnings...) }

// warnOfOtherRows adds the warnings about sinks, unless the erasure is of a single event, which writes no tombstone.
func (r *Receipt) warnOfOtherRows(e *Record, sinkWarnings []notice.Notice) {
	if e.Event == "" {
		r.warn(sinkWarnings...)
	}
}

// warnOfState warns that an entity's state may contain the data of an erased event.
//
// For example, AddressChanged is erased, but a later snapshot was folded from it and has the address. Without the
// warning, the receipt would become erased and not mention that.
func (r *Receipt) warnOfState(e *Record) {
	r.warn(notice.New(notice.StateNotErased, "the state of entity %s/%s, its later snapshots and views with with_state "+
		"may still contain data of the erased event; if they do, erase the whole stream", e.Topic, e.Key))
}

// laterBuildsWarning returns the value of Receipt.LaterBuilds.
func laterBuildsWarning(e *Record, snapshot string) string {
	return fmt.Sprintf("without the erased event, entity %s/%s can be loaded only from %s; "+
		"a build with another state version must declare how to read that snapshot (old_states), "+
		"or the entity's commands will fail", e.Topic, e.Key, snapshot)
}

// warnOfUnchangedValues warns about erasing a single event of a row that is captured from PostgreSQL.
//
//	revision 1  after: {id: 7, total: 1, notes: "long text"}
//	revision 2  after: {id: 7, total: 2}  unchanged: [notes]
//
// Erasing revision 1 for its total also removes the only copy of the notes, which the row still has upstream.
func (r *Receipt) warnOfUnchangedValues(e *Record, tables []*tabledef.Table) {
	isCaptured := func(t *tabledef.Table) bool { return t.Topic == e.Topic && t.Engine == tabledef.Postgres }
	if i := slices.IndexFunc(tables, isCaptured); i >= 0 && e.isEventOfStream() {
		r.warn(notice.New(notice.UnchangedValuesLost, "PostgreSQL can omit unchanged large (TOAST) values from updates, "+
			"so views and rebuilt sinks lose any such value that only an erased event has; to capture the current rows "+
			`again, run "gesta sources resync %s" after the erasure`, tables[i].Source))
	}
}
