package committed

import (
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
)

// In these queries, $1 is the name of Committed's slot.
const (
	fromSlot     = " from pg_replication_slots where slot_name = $1 and database = current_database()"
	walEnd       = "case when pg_is_in_recovery() then pg_last_wal_replay_lsn() else pg_current_wal_flush_lsn() end"
	selectWALEnd = "select (" + walEnd + ")::text" + fromSlot + " and slot_type = $2"
	selectPassed = "select slot_name::text" + fromSlot + " and confirmed_flush_lsn >= $2::text::pg_lsn"
)

// SlotProgress is the response of GET /v1/import/handover/{id}.
type SlotProgress struct {
	// Passed is set if Committed's replication slot has confirmed all changes before the fixed position.
	Passed bool `json:"passed"`
}

func getSlotProgress(r *request) (any, error) {
	if err := r.gateway.Allow(r.caller, authz.Admin, nil); err != nil {
		return nil, err
	}
	c, err := r.loadCatalog(r.ctx)
	if err != nil {
		return nil, err
	}
	h := c.handovers[r.id()]
	if h.Phase != HandoverPrepared || h.LSN == "" {
		return SlotProgress{}, nil
	}
	slot := r.queryReplication(&h, selectPassed, h.LSN)
	return SlotProgress{Passed: slot != ""}, nil
}

// queryReplication returns the first value of a query in a handover's database, if that is PostgreSQL. It only logs a
// failure, because a handover can compare the tables instead.
func (r *request) queryReplication(h *handover, query, argument string) string {
	in := h.Version.Ingestable
	if in.Dialect != document.Postgres {
		return ""
	}
	var values []string
	conn, err := r.connect(r.ctx, &in.Database, in.Connection.Field)
	if err == nil {
		defer conn.close()
		values, err = conn.query(r.ctx, query, in.Slot, argument)
	}
	if err != nil {
		r.Logger.Warn("failed to read a replication position", "ingestable", h.id, "error", err)
	}
	if len(values) == 0 {
		return ""
	}
	return values[0]
}
