package client

import (
	"context"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// SourceStatus is how a source is at the place where it works: beside the leader of a shard.
type SourceStatus struct {
	Source string `json:"source"`
	Shard  uint32 `json:"shard"`
	// State is running, retrying, stopped, paused or starting; Reason why nothing comes in, and what to do.
	State  string `json:"state"`
	Reason string `json:"reason,omitempty"`
	// Phase is what the source does over there: reading what is there already, or streaming what happens.
	Phase string `json:"phase,omitempty"`
	// RowsRead is how many rows were read, RowsTotal about how many there are; 0: unknown.
	RowsRead  uint64 `json:"rows_read"`
	RowsTotal uint64 `json:"rows_total"`
	// Position is where the source is, in the other system's words. It is behind by LagBytes of that system's log, and by LagSeconds from a
	// fact's commit over there to its own here.
	Position   string  `json:"position"`
	LagBytes   uint64  `json:"lag_bytes"`
	LagSeconds float64 `json:"lag_seconds"`
	// HeldBytes is how much of its log the other system keeps for this source.
	HeldBytes uint64 `json:"held_bytes"`
	// What was written since the shard has this leader. Refused are facts that could not be events.
	Commits uint64 `json:"commits"`
	Events  uint64 `json:"events"`
	Refused uint64 `json:"refused"`
	// LastError is the last failure, and Failed when it was.
	LastError string    `json:"last_error,omitempty"`
	Failed    time.Time `json:"failed,omitzero"`
	// Warnings are what a person should know although facts come in.
	Warnings []string `json:"warnings,omitempty"`
}

// Sources says how a source is, in each shard where it works; an empty name stands for all sources. Errors: CodeNotFound.
func (c *Client) Sources(ctx context.Context, name string) ([]SourceStatus, error) {
	m, err := unary(ctx, c, reading, func(ctx context.Context, conn Conn) (*gestav1.ListSourcesResponse, error) {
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
			LagSeconds: s.GetLagSeconds(), HeldBytes: s.GetHeldBytes(), Commits: s.GetCommits(), Events: s.GetEvents(),
			Refused: s.GetRefused(), LastError: s.GetLastError(), Failed: timeOf(s.GetFailed()), Warnings: s.GetWarnings(),
		}
	}
	return all, nil
}

// PauseSource lets nothing of a source come in until it is resumed. With drain, what has happened over there up to now comes in first. Errors:
// CodeNotFound, CodeUnavailable.
func (c *Client) PauseSource(ctx context.Context, name string, drain bool) error {
	_, err := unary(ctx, c, writing, func(ctx context.Context, conn Conn) (*gestav1.PauseSourceResponse, error) {
		return gestav1.NewSourcesClient(conn).PauseSource(ctx, &gestav1.PauseSourceRequest{Name: name, Drain: drain})
	})
	return err
}

// ResumeSource lets a source go on that was paused, or try again at once. With acceptHistory it goes on with what the other system has: the
// caller knows that nothing is missing. Errors: CodeNotFound, CodeNoLeader.
func (c *Client) ResumeSource(ctx context.Context, name string, acceptHistory bool) error {
	_, err := unary(ctx, c, writing, func(ctx context.Context, conn Conn) (*gestav1.ResumeSourceResponse, error) {
		return gestav1.NewSourcesClient(conn).ResumeSource(ctx, &gestav1.ResumeSourceRequest{Name: name, AcceptHistory: acceptHistory})
	})
	return err
}

// ConfirmSourceExclusions resumes a source that stopped because it could not determine which columns hold excluded
// data. It confirms that exclude_columns is correct for the tables as they are now, and does not accept a gap.
// Errors: CodeNotFound, CodeInvalid, CodeNoLeader.
func (c *Client) ConfirmSourceExclusions(ctx context.Context, name string) error {
	_, err := unary(ctx, c, writing, func(ctx context.Context, conn Conn) (*gestav1.ResumeSourceResponse, error) {
		request := &gestav1.ResumeSourceRequest{Name: name, ConfirmExclusions: true}
		return gestav1.NewSourcesClient(conn).ResumeSource(ctx, request)
	})
	return err
}

// ResyncSource has a source read everything anew. Errors: CodeNotFound, CodeInvalid, CodeNoLeader.
func (c *Client) ResyncSource(ctx context.Context, name string) error {
	_, err := unary(ctx, c, writing, func(ctx context.Context, conn Conn) (*gestav1.ResyncSourceResponse, error) {
		return gestav1.NewSourcesClient(conn).ResyncSource(ctx, &gestav1.ResyncSourceRequest{Name: name})
	})
	return err
}
