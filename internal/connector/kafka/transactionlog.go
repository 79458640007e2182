package kafka

import (
	"context"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/gesta-db/gesta/internal/base/errs"
)

const (
	transactionLog = "__transaction_state"
	// The broker settings for that topic. Their defaults, 3 and 2, do not work on a single broker.
	settingReplicas  = "transaction.state.log.replication.factor"
	settingMinInSync = "transaction.state.log.min.isr"
)

// CheckTransactions returns an error if the brokers cannot create their transaction log. It returns nil if it cannot
// tell, for example without the permission to read the broker settings.
func (c *Cluster) CheckTransactions(ctx context.Context) error {
	client, err := c.Client()
	if err != nil {
		return nil
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	cluster, err := admin.Metadata(ctx, transactionLog)
	if err != nil || len(cluster.Brokers) == 0 || len(cluster.Topics[transactionLog].Partitions) > 0 {
		return nil
	}
	configs, err := admin.DescribeBrokerConfigs(ctx, cluster.Brokers[0].NodeID)
	if err != nil || len(configs) == 0 {
		return nil
	}
	for _, setting := range configs[0].Configs {
		replicas, err := strconv.Atoi(setting.MaybeValue())
		if setting.Key == settingReplicas && err == nil && replicas > len(cluster.Brokers) {
			return errs.New(errs.Invalid, "Kafka cannot run transactions: %s is %d, but the number of available brokers is %d; "+
				"start more brokers, or set it and %s to 1 on the broker", settingReplicas, replicas, len(cluster.Brokers), settingMinInSync)
		}
	}
	return nil
}
