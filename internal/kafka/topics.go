package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// Topic is one as the brokers have it.
type Topic struct {
	// ID is never used again: a topic that is made anew under the same name has another one.
	ID [16]byte
	// Partitions is how many it has.
	Partitions int
	// Settings are those in force, the brokers' own included; nil: the right to see them is missing.
	Settings map[string]string
	// Rights are what may be done with it, as Kafka names that: WRITE, READ, …; nil where the brokers do not say.
	Rights []string
}

// Lacks gives those of some rights that are missing.
func (t *Topic) Lacks(rights ...string) []string {
	if t.Rights == nil {
		return nil
	}
	return slices.DeleteFunc(rights, func(right string) bool { return slices.Contains(t.Rights, right) })
}

// Topic describes a topic; nil: there is none by that name.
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
		t.Rights = append(t.Rights, right.String())
	}
	settings, err := admin.DescribeTopicConfigs(ctx, name)
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return t, nil
	} else if err != nil {
		return nil, fmt.Errorf("cannot read the configuration of topic %s: %w", name, err)
	}
	for _, of := range settings {
		if of.Err != nil {
			return nil, fmt.Errorf("cannot read the configuration of topic %s: %w", name, of.Err)
		}
		t.Settings = make(map[string]string, len(of.Configs))
		for _, one := range of.Configs {
			t.Settings[one.Key] = one.MaybeValue()
		}
	}
	return t, nil
}

// Create makes a topic with as many replicas as the brokers give by themselves; partitions 0: as many too. One that is
// there already stays as it is.
func (c *Cluster) Create(ctx context.Context, name string, partitions int, settings map[string]string) error {
	err := c.create(ctx, (*kadm.Client).CreateTopics, name, partitions, settings)
	if err == nil {
		err = c.shown(ctx, name)
	}
	return err
}

// MayCreate reports whether Create would work, and makes nothing.
func (c *Cluster) MayCreate(ctx context.Context, name string, partitions int, settings map[string]string) error {
	return c.create(ctx, (*kadm.Client).ValidateCreateTopics, name, partitions, settings)
}

type creating func(*kadm.Client, context.Context, int32, int16, map[string]*string, ...string) (kadm.CreateTopicResponses, error)

func (c *Cluster) create(ctx context.Context, ask creating, name string, partitions int, settings map[string]string) error {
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
	all, err := ask(kadm.NewClient(client), ctx, int32(partitions), -1, given, name)
	said := all[name]
	if err == nil {
		err = said.Err
	}
	if errors.Is(err, kerr.TopicAlreadyExists) {
		return nil
	} else if err != nil && said.ErrMessage != "" {
		return fmt.Errorf("cannot create topic %s: %w: %s", name, err, said.ErrMessage)
	} else if err != nil {
		return fmt.Errorf("cannot create topic %s: %w", name, err)
	}
	return nil
}

// shown waits until every partition of a topic that was just made has a leader for those who ask.
func (c *Cluster) shown(ctx context.Context, name string) error {
	client, err := c.Client()
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		all, err := kadm.NewClient(client).ListTopics(kadm.WithAuthorizedOps(ctx), name) // which asks the brokers, whatever is remembered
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
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("topic %s was created but is not in the broker metadata yet: %w", name, ctx.Err())
		}
	}
}
