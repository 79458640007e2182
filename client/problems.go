package client

import (
	"context"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// Problem is a condition that needs an operator's attention. Code and Subject identify it.
type Problem struct {
	Code     string    `json:"code"`     // such as subscription_stalled; the runbook has an entry for each
	Severity string    `json:"severity"` // error or warning
	Kind     string    `json:"kind"`     // the kind of object that Subject names, such as node or subscription
	Subject  string    `json:"subject"`
	Since    time.Time `json:"since"`
	Cause    string    `json:"cause"`
	Remedy   string    `json:"remedy"`
	Nodes    []string  `json:"nodes"` // the nodes that report the problem
}

// Problems returns the current problems of the whole cluster, errors first. It requires the observe permission, and
// works without a quorum. A member that does not report its problems is itself listed as a problem.
func (c *Client) Problems(ctx context.Context) ([]Problem, error) {
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.ListProblemsResponse, error) {
		return gestav1.NewProblemsClient(conn).ListProblems(ctx, &gestav1.ListProblemsRequest{})
	})
	if err != nil {
		return nil, err
	}
	problems := make([]Problem, len(m.GetProblems()))
	for i, p := range m.GetProblems() {
		problems[i] = Problem{
			Code: p.GetCode(), Severity: p.GetSeverity(), Kind: p.GetKind(), Subject: p.GetSubject(),
			Since: timeOf(p.GetSince()), Cause: p.GetCause(), Remedy: p.GetRemedy(), Nodes: p.GetNodes(),
		}
	}
	return problems, nil
}
