package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// The permanent reasons why a topic's settings are unknown.
var (
	ErrSettingsDenied      = errors.New("the Kafka user lacks the DESCRIBE_CONFIGS permission on it")
	ErrSettingsUnsupported = errors.New("the brokers do not support DescribeConfigs")
)

// describeSettings returns a topic's effective configuration.
func describeSettings(ctx context.Context, client *kgo.Client, name string) (map[string]string, error) {
	all, err := kadm.NewClient(client).DescribeTopicConfigs(ctx, name)
	settings := map[string]string{}
	for _, of := range all {
		err = cmp.Or(err, of.Err)
		for _, one := range of.Configs {
			settings[one.Key] = one.MaybeValue()
		}
	}
	switch {
	case err == nil:
		return settings, nil
	case errors.Is(err, kerr.TopicAuthorizationFailed), errors.Is(err, kerr.ClusterAuthorizationFailed):
		return nil, ErrSettingsDenied
	case errors.Is(err, kerr.UnsupportedVersion), errors.Is(err, kerr.InvalidRequest), lacksRequest(ctx, client, kmsg.DescribeConfigs):
		return nil, ErrSettingsUnsupported
	}
	return nil, err
}

// lacksRequest reports whether a broker's list of supported requests omits the given one.
func lacksRequest(ctx context.Context, client *kgo.Client, key kmsg.Key) bool {
	resp, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, client)
	return err == nil && resp.ErrorCode == 0 && !kversion.FromApiVersionsResponse(resp).HasKey(key.Int16())
}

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
