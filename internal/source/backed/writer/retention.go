package writer

import (
	"context"
	"errors"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/connector/kafka"
)

// unlimitedRetention holds the settings with which a Kafka topic retains all records.
var unlimitedRetention = map[string]string{"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"}

// describe returns a topic's metadata, or nil if the topic does not exist. It fails if the settings are temporarily
// unavailable, and leaves a permanent cause for CheckRetention to report.
func describe(ctx context.Context, cluster *kafka.Cluster, name string) (*kafka.Topic, error) {
	t, err := cluster.Topic(ctx, name)
	if t != nil && !errors.Is(t.SettingsErr, kafka.ErrSettingsDenied) && !errors.Is(t.SettingsErr, kafka.ErrSettingsUnsupported) {
		err = t.SettingsErr
	}
	return t, err
}

// onlyRetentionLimited reports whether retention limits are the topic's only unsuitable settings.
func onlyRetentionLimited(t *kafka.Topic) bool {
	return t.Settings["cleanup.policy"] == "delete" && (t.Settings["retention.ms"] != "-1" || t.Settings["retention.bytes"] != "-1")
}

// CheckRetention returns an error if Kafka may delete records from the topic, which would change the revisions of
// events.
func CheckRetention(name string, t *kafka.Topic) error {
	if t.SettingsErr != nil {
		return errs.New(errs.Conflict, "cannot verify that Kafka retains all records, which a Kafka-backed topic requires: %w", t.SettingsErr)
	}
	if policy := t.Settings["cleanup.policy"]; strings.Contains(policy, "compact") {
		return errs.New(errs.Conflict, "Kafka topic %s is compacted (cleanup.policy=%s), which would delete events and change revisions; use another topic, or copy this one with a source", name, policy).
			With("setting", "cleanup.policy")
	}
	for _, limit := range []string{"retention.ms", "retention.bytes"} {
		if value := t.Settings[limit]; value != unlimitedRetention[limit] {
			return errs.New(errs.Conflict, "Kafka topic %s has limited retention (%s=%s), so Kafka would delete events and change revisions; run kafka-configs.sh --bootstrap-server BROKER --alter --entity-type topics --entity-name %[1]s --add-config retention.ms=-1,retention.bytes=-1", name, limit, value).
				With("setting", limit)
		}
	}
	return nil
}
