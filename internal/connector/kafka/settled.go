package kafka

import (
	"context"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/gesta-db/gesta/internal/base/retry"
)

const (
	// settleTimeout limits the wait for a transaction to complete. The next transaction is then attempted anyway.
	settleTimeout      = 200 * time.Millisecond
	settlePollInterval = time.Millisecond
)

// Settled waits until the brokers have completed the previous transaction. A commit is acknowledged as soon as it is
// decided, but the next transaction is rejected until the markers are written. The library would retry it only after a
// backoff that is many times longer.
func (p *Producer) Settled() {
	ctx, cancel := context.WithTimeout(context.Background(), settleTimeout)
	defer cancel()
	req := kmsg.NewPtrDescribeTransactionsRequest()
	req.TransactionalIDs = []string{p.id}
	for {
		resp, err := req.RequestWith(ctx, p.client)
		if err != nil || len(resp.TransactionStates) != 1 || !strings.HasPrefix(resp.TransactionStates[0].State, "Prepare") {
			return
		}
		if retry.Sleep(ctx, settlePollInterval) != nil {
			return
		}
	}
}
