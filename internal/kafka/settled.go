package kafka

import (
	"context"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// settleTimeout limits the wait for a transaction to complete. The next transaction is then attempted anyway.
	settlesWithin = 200 * time.Millisecond
	settlesRest   = time.Millisecond
)

// Settled waits until the brokers have completed the previous transaction. A commit is acknowledged as soon as it is
// decided, but the next transaction is rejected until the markers are written. The library would retry it only after a
// backoff that is many times longer.
func (p *Producer) Settled() {
	ctx, cancel := context.WithTimeout(context.Background(), settlesWithin)
	defer cancel()
	ask := kmsg.NewPtrDescribeTransactionsRequest()
	ask.TransactionalIDs = []string{p.id}
	for {
		said, err := ask.RequestWith(ctx, p.client)
		if err != nil || len(said.TransactionStates) != 1 || !strings.HasPrefix(said.TransactionStates[0].State, "Prepare") {
			return
		}
		select {
		case <-time.After(settlesRest):
		case <-ctx.Done():
			return
		}
	}
}
