package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/gesta-db/gesta/internal/base/retry"
)

// Topic is a topic's metadata.
type Topic struct {
	// ID is unique. A topic that is recreated under the same name has a new one.
	ID [16]byte
	// Partitions is the number of partitions.
	Partitions int
	// Settings holds the effective configuration, including broker defaults. It is nil if SettingsErr is set.
	Settings map[string]string
	// SettingsErr is the reason why the settings are unknown. It is transient unless it wraps ErrSettingsDenied or
	// ErrSettingsUnsupported.
	SettingsErr error
	// AuthorizedOperations lists the authorized operations by their Kafka names, such as WRITE and READ. It is nil if
	// the brokers do not report them.
	AuthorizedOperations []string
}

// MissingOperations returns those of the given operations that are not authorized.
func (t *Topic) MissingOperations(operations ...string) []string {
	if t.AuthorizedOperations == nil {
		return nil
	}
	return slices.DeleteFunc(operations, func(right string) bool { return slices.Contains(t.AuthorizedOperations, right) })
}

// Topic returns a topic's metadata, or nil if the topic does not exist.
func (c *Cluster) Topic(ctx context.Context, name string) (*Topic, error) {
	client, err := c.Client()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	all, err := admin.ListTopicsWithInternal(kadm.WithAuthorizedOps(ctx), name)
	if err != nil {
		return nil, fmt.Errorf("topic %s: %w", name, err)
	}
	found := all[name]
	if errors.Is(found.Err, kerr.UnknownTopicOrPartition) {
		return nil, nil
	} else if found.Err != nil {
		return nil, fmt.Errorf("topic %s: %w", name, found.Err)
	}
	t := &Topic{ID: found.ID, Partitions: len(found.Partitions)}
	for _, right := range found.AuthorizedOperations {
		t.AuthorizedOperations = append(t.AuthorizedOperations, right.String())
	}
	if t.Settings, err = describeSettings(ctx, client, name); err != nil {
		t.SettingsErr = fmt.Errorf("cannot read the configuration of topic %s: %w", name, err)
		if ctx.Err() != nil {
			return nil, t.SettingsErr
		}
	}
	return t, nil
}

// Create creates a topic with the brokers' default replication factor. If partitions is 0, it also uses their default
// partition count. An existing topic is left unchanged.
func (c *Cluster) Create(ctx context.Context, name string, partitions int, settings map[string]string) error {
	err := c.create(ctx, (*kadm.Client).CreateTopics, name, partitions, settings)
	if err == nil {
		err = c.waitForLeaders(ctx, name)
	}
	return err
}

// CheckCreate checks whether Create would succeed, without creating anything.
func (c *Cluster) CheckCreate(ctx context.Context, name string, partitions int, settings map[string]string) error {
	return c.create(ctx, (*kadm.Client).ValidateCreateTopics, name, partitions, settings)
}

type createFunc func(*kadm.Client, context.Context, int32, int16, map[string]*string, ...string) (kadm.CreateTopicResponses, error)

func (c *Cluster) create(ctx context.Context, req createFunc, name string, partitions int, settings map[string]string) error {
	client, err := c.Client()
	if err != nil {
		return err
	}
	defer client.Close()
	if partitions == 0 {
		partitions = -1
	}
	given := map[string]*string{}
	for key, value := range settings {
		given[key] = &value
	}
	all, err := req(kadm.NewClient(client), ctx, int32(partitions), -1, given, name)
	resp := all[name]
	if err = cmp.Or(err, resp.Err); errors.Is(err, kerr.TopicAlreadyExists) {
		return nil
	} else if err != nil && resp.ErrMessage != "" {
		return fmt.Errorf("cannot create topic %s: %w: %s", name, err, resp.ErrMessage)
	} else if err != nil {
		return fmt.Errorf("cannot create topic %s: %w", name, err)
	}
	return nil
}

// waitForLeaders waits until the metadata shows a leader for every partition of a new topic.
func (c *Cluster) waitForLeaders(ctx context.Context, name string) error {
	client, err := c.Client()
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		all, err := kadm.NewClient(client).ListTopics(kadm.WithAuthorizedOps(ctx), name) // bypasses the metadata cache
		if err != nil {
			return err
		}
		ready := all[name].Err == nil && len(all[name].Partitions) > 0
		for _, p := range all[name].Partitions {
			ready = ready && p.Err == nil && p.Leader >= 0
		}
		if ready {
			return nil
		}
		if retry.Sleep(ctx, 20*time.Millisecond) != nil {
			return fmt.Errorf("topic %s was created but is not in the broker metadata yet: %w", name, ctx.Err())
		}
	}
}
