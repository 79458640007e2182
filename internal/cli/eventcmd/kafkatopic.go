package eventcmd

import (
	"strings"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// backedTopic is the JSON output for a Kafka-backed topic.
type backedTopic struct {
	client.Topic
	// Guarantees describes how the topic's guarantees differ from those of an ordinary topic.
	Guarantees guarantees `json:"promises"`
	// Source is the status of the ingestion from Kafka.
	Source client.SourceStatus `json:"source"`
}

// guarantees describes a topic's guarantees in words, for gesta topics describe.
type guarantees struct {
	Durability string `json:"durability"`
	Order      string `json:"order"`
	Conditions string `json:"conditions"`
	Appends    string `json:"appends"`
}

// kafkaGuarantees are the guarantees of every Kafka-backed topic.
var kafkaGuarantees = guarantees{
	Durability: "determined by Kafka (replication factor and min.insync.replicas); events are also stored in Gesta's log",
	Order:      "Kafka's order, per key",
	Conditions: "checked by Gesta: a conflict writes nothing; a successful append reports interleaved writes by other producers",
	Appends:    "one event per append, acknowledged after it is read back from Kafka",
}

// printBackedTopic prints a Kafka-backed topic and its ingestion status.
func printBackedTopic(a *command.App, o command.OutputFlag, server *client.Client, t client.Topic) error {
	all, err := server.Sources(a.Ctx, t.Name)
	if err != nil {
		return err
	}
	shown := backedTopic{Topic: t, Guarantees: kafkaGuarantees}
	if len(all) > 0 { // at most one, because the topic has a single shard
		shown.Source = all[0]
	}
	if o.JSON() {
		return a.PrintJSON(shown)
	}
	s, p := &shown.Source, &shown.Guarantees
	return a.PrintDetails(o, "topic", t.Name, "events", display.Thousands(t.Events), "shards", shardsText(t), "created", display.TimeText(t.Created), "backed by", "Kafka topic "+t.Kafka,
		"state", s.State, "reason", s.Reason, "position", s.Position, "lag", display.LagText(s.LagSeconds, s.LagUnknown), "last error", s.LastError,
		"warnings", strings.Join(s.Warnings, "; "),
		"durability", p.Durability, "order", p.Order, "conditions", p.Conditions, "appends", p.Appends)
}
