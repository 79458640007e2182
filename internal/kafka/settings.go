package kafka

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
)

// Configure changes the given settings of a topic and leaves the others unchanged.
func (c *Cluster) Configure(ctx context.Context, name string, settings map[string]string) error {
	client, err := c.Client()
	if err != nil {
		return err
	}
	defer client.Close()
	var all []kadm.AlterConfig
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		value := settings[key]
		all = append(all, kadm.AlterConfig{Op: kadm.SetConfig, Name: key, Value: &value})
	}
	resp, err := kadm.NewClient(client).AlterTopicConfigs(ctx, all, name)
	for _, of := range resp {
		if err == nil && of.Err != nil {
			err = fmt.Errorf("cannot alter the configuration of topic %s: %w", name, of.Err)
		}
	}
	return err
}
