package client

import (
	"context"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// VerifyOptions configures [Client.VerifySubscription].
type VerifyOptions struct {
	// Tables restricts the comparison to these tables, each given as table or schema.table.
	Tables []string
	// Progress, if not nil, is called about twice a second while the comparison runs.
	Progress func(Verification)
}

// Verification is the progress or result of comparing a mirror with its source databases.
type Verification struct {
	// State is running, equal, different or unverified. It is unverified if no difference was confirmed but some rows
	// or tables could not be compared.
	State  string              `json:"state"`
	Tables []TableVerification `json:"tables"`
}

// TableVerification is the progress or result of comparing one source table with its copy.
type TableVerification struct {
	// Source is the name of the source. Table is the name in its database, as schema.table, or * if the source's tables
	// could not be listed.
	Source string `json:"source"`
	Table  string `json:"table"`
	// State is pending, running, equal, different or unverified. Reason explains a wait, a missing table or column, or
	// why rows could not be compared.
	State  string `json:"state"`
	Reason string `json:"reason,omitempty"`
	// SourceRows and TargetRows count the rows that were read.
	SourceRows uint64 `json:"source_rows"`
	TargetRows uint64 `json:"target_rows"`
	// Missing counts the rows that exist only in the source, Extra those that exist only in the target, and Different
	// those whose values differ. Unverified counts the rows that changed during every attempt to compare them.
	Missing    uint64 `json:"missing"`
	Extra      uint64 `json:"extra"`
	Different  uint64 `json:"different"`
	Unverified uint64 `json:"unverified"`
	// Partial is true if the comparison ended early, so that these four counts are lower bounds.
	Partial bool `json:"partial,omitempty"`
	// Rows names up to 100 of the rows that are not equal. It is empty for a table without a key.
	Rows []RowDifference `json:"rows,omitempty"`
}

// RowDifference identifies a row that is not equal in the source and the target.
type RowDifference struct {
	// Kind is missing, extra, different or unverified.
	Kind string `json:"kind"`
	// Key is the text of a JSON object with the names and values of the key columns. Long values are shortened.
	Key string `json:"key"`
	// Columns lists the columns whose values differ.
	Columns []string `json:"columns,omitempty"`
}

// VerifySubscription compares the target of a mirror with its source databases while both are in use. It first waits
// for any snapshot in progress. Differences are reported in the result, and are not an error.
//
// The call lasts until the comparison is complete or ctx is done; Options.Timeout limits only the individual requests.
// Errors: CodeNotFound, CodeInvalid if the subscription is not a mirror, CodeBusy, CodeUnavailable.
func (c *Client) VerifySubscription(ctx context.Context, name string, o VerifyOptions) (Verification, error) {
	m, err := c.verify(ctx, writeCall, &gestav1.VerifySubscriptionRequest{Name: name, Tables: o.Tables})
	run := m.GetRun()
	for err == nil && m.GetState() == "running" {
		if o.Progress != nil {
			o.Progress(verificationOf(m))
		}
		m, err = c.verify(ctx, readCall, &gestav1.VerifySubscriptionRequest{Name: name, Run: run})
	}
	switch {
	case err != nil && run != "":
		c.cancelVerification(ctx, name, run)
		return Verification{}, err
	case err != nil:
		return Verification{}, err
	case m.GetState() == "canceled":
		return Verification{}, &Error{Code: CodeUnavailable, Message: "the verification was canceled", final: true}
	}
	return verificationOf(m), nil
}

// cancelVerification briefly tries to cancel a run. If that fails, the run expires because it is no longer polled.
func (c *Client) cancelVerification(ctx context.Context, name, run string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	_, _ = c.verify(ctx, readCall, &gestav1.VerifySubscriptionRequest{Name: name, Run: run, Cancel: true})
}

func (c *Client) verify(
	ctx context.Context, kind callKind, q *gestav1.VerifySubscriptionRequest,
) (*gestav1.VerifySubscriptionResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	return unary(ctx, c, kind, func(ctx context.Context, conn Conn) (*gestav1.VerifySubscriptionResponse, error) {
		return gestav1.NewSubscriptionsClient(conn).VerifySubscription(ctx, q)
	})
}

func verificationOf(m *gestav1.VerifySubscriptionResponse) Verification {
	v := Verification{State: m.GetState(), Tables: make([]TableVerification, len(m.GetTables()))}
	for i, t := range m.GetTables() {
		v.Tables[i] = TableVerification{
			Source: t.GetSource(), Table: t.GetTable(), State: t.GetState(), Reason: t.GetReason(),
			SourceRows: t.GetSourceRows(), TargetRows: t.GetTargetRows(), Missing: t.GetMissing(), Extra: t.GetExtra(),
			Different: t.GetDifferent(), Unverified: t.GetUnverified(), Partial: t.GetPartial(),
		}
		for _, r := range t.GetRows() {
			row := RowDifference{Kind: r.GetKind(), Key: r.GetKey(), Columns: r.GetColumns()}
			v.Tables[i].Rows = append(v.Tables[i].Rows, row)
		}
	}
	return v
}
