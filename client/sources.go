package client

import (
	"context"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// SourceStatus is the status of a source on one shard. A source runs on the shard's leader.
type SourceStatus struct {
	Source string `json:"source"`
	Shard  uint32 `json:"shard"`
	// State is running, retrying, stopped, paused or starting. Reason explains why the source is stalled and how to fix
	// it.
	State  string `json:"state"`
	Reason string `json:"reason,omitempty"`
	// Phase reports whether the source is taking its initial snapshot or streaming changes.
	Phase string `json:"phase,omitempty"`
	// RowsRead is the number of rows read. RowsTotal is the estimated total, or 0 if unknown.
	RowsRead  uint64 `json:"rows_read"`
	RowsTotal uint64 `json:"rows_total"`
	// Position is the source position, in the upstream system's notation. LagBytes is the lag in bytes of the upstream
	// log, and LagSeconds is the delay between an upstream commit and its commit in Gesta.
	Position   string  `json:"position"`
	LagBytes   uint64  `json:"lag_bytes"`
	LagSeconds float64 `json:"lag_seconds"`
	// LagUnknown is set if the lag cannot be measured, for example because the source is not connected.
	LagUnknown bool `json:"lag_unknown,omitempty"`
	// HeldBytes is the amount of log that the upstream system retains for this source.
	HeldBytes uint64 `json:"held_bytes"`
	// Counters since the shard's last leader change. Refused counts changes that could not be converted to events.
	Commits uint64 `json:"commits"`
	Events  uint64 `json:"events"`
	Refused uint64 `json:"refused"`
	// LastError is the most recent error, and Failed is its time.
	LastError string    `json:"last_error,omitempty"`
	Failed    time.Time `json:"failed,omitzero"`
	// Warnings lists problems that need attention but do not stop ingestion.
	Warnings []string `json:"warnings,omitempty"`
	// Tables lists the tables whose snapshot is pending or running, and those completed since the source last
	// connected.
	Tables []TableSnapshot `json:"tables,omitempty"`
}

// TableSnapshot is the progress of one table's snapshot.
type TableSnapshot struct {
	// Table is the table's name, as schema.table.
	Table string `json:"table"`
	// State is pending, reading or done.
	State string `json:"state"`
	// RowsRead is the number of rows read. RowsTotal is the estimated total, or 0 if unknown.
	RowsRead  uint64 `json:"rows_read"`
	RowsTotal uint64 `json:"rows_total"`
}

// Sources returns the status of the named source on each of its shards, or of all sources if name is empty. Errors:
// CodeNotFound.
func (c *Client) Sources(ctx context.Context, name string) ([]SourceStatus, error) {
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.ListSourcesResponse, error) {
		return gestav1.NewSourcesClient(conn).ListSources(ctx, &gestav1.ListSourcesRequest{Name: name})
	})
	if err != nil {
		return nil, err
	}
	all := make([]SourceStatus, len(m.GetSources()))
	for i, s := range m.GetSources() {
		all[i] = SourceStatus{
			Source: s.GetSource(), Shard: s.GetShard(), State: s.GetState(), Reason: s.GetReason(), Phase: s.GetPhase(),
			RowsRead: s.GetRowsRead(), RowsTotal: s.GetRowsTotal(), Position: s.GetPosition(), LagBytes: s.GetLagBytes(),
			LagSeconds: s.GetLagSeconds(), LagUnknown: s.GetLagUnknown(), HeldBytes: s.GetHeldBytes(), Commits: s.GetCommits(), Events: s.GetEvents(),
			Refused: s.GetRefused(), LastError: s.GetLastError(), Failed: timeOf(s.GetFailed()), Warnings: s.GetWarnings(),
		}
		for _, t := range s.GetTables() {
			all[i].Tables = append(all[i].Tables, TableSnapshot{
				Table: t.GetTable(), State: t.GetState(), RowsRead: t.GetRowsRead(), RowsTotal: t.GetRowsTotal(),
			})
		}
	}
	return all, nil
}

// PauseSource pauses ingestion until the source is resumed. With drain, it first ingests all upstream changes made so
// far. Errors: CodeNotFound, CodeUnavailable.
func (c *Client) PauseSource(ctx context.Context, name string, drain bool) error {
	_, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.PauseSourceResponse, error) {
		return gestav1.NewSourcesClient(conn).PauseSource(ctx, &gestav1.PauseSourceRequest{Name: name, Drain: drain})
	})
	return err
}

// ResumeSource resumes a paused source, or makes a failing one retry immediately. With acceptHistory, the source
// continues with the upstream system's current history, and the caller asserts that no changes are missing. Errors:
// CodeNotFound, CodeNoLeader.
func (c *Client) ResumeSource(ctx context.Context, name string, acceptHistory bool) error {
	_, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.ResumeSourceResponse, error) {
		return gestav1.NewSourcesClient(conn).ResumeSource(ctx, &gestav1.ResumeSourceRequest{Name: name, AcceptHistory: acceptHistory})
	})
	return err
}

// ConfirmSourceExclusions resumes a source that stopped because it could not determine which columns hold excluded
// data. It confirms that exclude_columns is correct for the tables as they are now, and does not accept a gap.
// Errors: CodeNotFound, CodeInvalid, CodeNoLeader.
func (c *Client) ConfirmSourceExclusions(ctx context.Context, name string) error {
	_, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.ResumeSourceResponse, error) {
		request := &gestav1.ResumeSourceRequest{Name: name, ConfirmExclusions: true}
		return gestav1.NewSourcesClient(conn).ResumeSource(ctx, request)
	})
	return err
}

// ResyncSource makes a source read all upstream data again. Errors: CodeNotFound, CodeInvalid, CodeNoLeader.
func (c *Client) ResyncSource(ctx context.Context, name string) error {
	_, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.ResyncSourceResponse, error) {
		return gestav1.NewSourcesClient(conn).ResyncSource(ctx, &gestav1.ResyncSourceRequest{Name: name})
	})
	return err
}
