package kafka

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// wasCommitted reports whether the latest transaction of an ID was committed. An open transaction counts as aborted,
// because taking over the ID aborts it. The result is false for brokers that cannot report the state, such as those
// before Kafka 3.0 and some compatible systems. It is ifForgotten if the ID has been acquired since that transaction.
func wasCommitted(ctx context.Context, client Client, id string, ifForgotten bool) (bool, error) {
	known, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, client)
	if err != nil {
		return false, err
	}
	req := kmsg.NewPtrDescribeTransactionsRequest()
	if !slices.ContainsFunc(known.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == req.Key() }) {
		return false, nil
	}
	req.TransactionalIDs = []string{id}
	commit := false
	err = sendWithRetries(ctx, func() error {
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		for _, t := range resp.TransactionStates {
			if err := kerr.ErrorForCode(t.ErrorCode); kerr.IsRetriable(err) {
				return err
			}
			commit = strings.HasSuffix(t.State, "Commit") // PrepareCommit or CompleteCommit
			if t.State == "Empty" {
				commit = ifForgotten
			}
		}
		return nil
	})
	return commit, err
}
