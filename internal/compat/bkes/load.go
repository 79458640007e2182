package bkes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/resource"
)

// retryInterval is the delay between retries and between polls.
const retryInterval = 100 * time.Millisecond

// errLoading indicates that the initial read of the topic is progressing normally.
var errLoading = errors.New("initial read is in progress")

// topicResource is the JSON form of the topic's resource.
type topicResource struct {
	Kind  string              `json:"kind"`
	Name  string              `json:"name"`
	Kafka resource.KafkaTopic `json:"kafka"`
}

// load applies the topic resource and waits until ingestion has caught up with Kafka. It retries until ctx is done.
func (d *Server) load(ctx context.Context) error {
	for lastLogged := ""; ; {
		err := d.applyTopic(ctx)
		if err == nil {
			err = d.checkCaughtUp(ctx)
		}
		if err == nil || ctx.Err() != nil {
			return ctx.Err()
		}
		d.loadErr.Store(&err)
		if text := err.Error(); text != lastLogged && !errors.Is(err, errLoading) {
			d.log.Warn("topic is not fully loaded; the port stays closed until it is", "topic", d.settings.Topic, "error", text)
			lastLogged = text
		}
		if err := retry.Sleep(ctx, retryInterval); err != nil {
			return err
		}
	}
}

// applyTopic applies the topic resource described by the settings. An existing resource keeps its partitioner and its
// handling of structured CloudEvents. A new one stores every value unchanged. It uses BKES's partitioner if the Kafka
// topic is empty; otherwise the partitioner is inferred from the records.
func (d *Server) applyTopic(ctx context.Context) error {
	if d.applied {
		return nil
	}
	resources := gestav1.NewResourcesClient(d.Gateway().AdminConn(internalCaller()))
	t := topicResource{Kind: "topic", Name: d.settings.name(), Kafka: resource.KafkaTopic{
		KafkaCluster: resource.KafkaCluster{Brokers: d.settings.Brokers}, Topic: d.settings.Topic, TransactionalID: d.settings.Topic + ".bkes",
	}}
	cluster, err := kafka.New(&t.Kafka.KafkaCluster, func(t resource.Text) (string, error) { return t.Value, nil }, nil)
	if err != nil {
		return err
	}
	if err := cluster.CheckTransactions(ctx); err != nil {
		return err
	}
	existing, err := resources.GetResource(ctx, &gestav1.GetResourceRequest{Kind: t.Kind, Name: t.Name})
	switch errs.CodeOf(err) {
	case "":
		var was topicResource
		if err := json.Unmarshal(existing.GetResource().GetSpecJson(), &was); err != nil {
			return fmt.Errorf("cannot decode topic resource: %w", err)
		}
		t.Kafka.Partitioner, t.Kafka.StructuredCloudEvents = was.Kafka.Partitioner, was.Kafka.StructuredCloudEvents
	case errs.NotFound:
		t.Kafka.StructuredCloudEvents = resource.KeepStructured
		if empty, err := cluster.Empty(ctx, d.settings.Topic); err != nil {
			return err
		} else if empty {
			t.Kafka.Partitioner = "librdkafka"
		}
	default:
		return err
	}
	text, err := json.Marshal(t)
	if err != nil {
		return err
	}
	r, err := resources.ApplyResources(ctx, &gestav1.ApplyResourcesRequest{Files: []*gestav1.ResourceFile{{Name: "bkes", Text: text}}})
	if err != nil {
		return err
	}
	for _, e := range r.GetEffects() {
		for _, note := range e.GetNotes() {
			d.log.Info("applied topic resource", "topic", d.settings.Topic, "note", note)
		}
	}
	d.applied = true
	return nil
}

// checkCaughtUp returns nil once ingestion has caught up, and otherwise an error that describes its status.
func (d *Server) checkCaughtUp(ctx context.Context) error {
	all, err := gestav1.NewSourcesClient(d.Gateway().AdminConn(internalCaller())).ListSources(ctx, &gestav1.ListSourcesRequest{})
	if err != nil {
		return err
	}
	for _, s := range all.GetSources() {
		switch {
		case s.GetSource() != d.settings.name():
		case s.GetState() == "running" && s.GetPhase() == "streaming":
			return nil
		case s.GetReason() != "":
			return errs.New(errs.Unavailable, "%s", s.GetReason())
		case s.GetRowsTotal() > 0:
			return fmt.Errorf("%w: %d of %d records", errLoading, s.GetRowsRead(), s.GetRowsTotal())
		}
	}
	return errLoading
}
