package kafka

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Reach checks that every broker responds at its advertised address, which can differ from the bootstrap address.
func (c *Cluster) Reach(ctx context.Context) error {
	client, err := c.Client()
	if err != nil {
		return err
	}
	defer client.Close()
	all, err := kadm.NewClient(client).BrokerMetadata(ctx)
	if errors.Is(err, kerr.IllegalSaslState) {
		return fmt.Errorf("the listener at %s does not support SASL; remove sasl, or use a SASL listener: %w", strings.Join(c.config.Brokers, ", "), err)
	} else if err != nil {
		return fmt.Errorf("cannot reach any broker at %s: %w", strings.Join(c.config.Brokers, ", "), err)
	}
	found := make([]error, len(all.Brokers))
	var group sync.WaitGroup
	for i, b := range all.Brokers {
		group.Go(func() {
			defer errs.Recover(&found[i])
			found[i] = reach(ctx, client, b)
		})
	}
	group.Wait()
	return errors.Join(found...)
}

func reach(ctx context.Context, client *kgo.Client, b kgo.BrokerMetadata) error {
	if _, err := client.Broker(int(b.NodeID)).Request(ctx, kmsg.NewPtrApiVersionsRequest()); err != nil {
		return fmt.Errorf("cannot reach broker %d at its advertised address %s:%d; set advertised.listeners to an address that this node "+
			"can reach: %w", b.NodeID, b.Host, b.Port, err)
	}
	return nil
}
