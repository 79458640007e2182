package eventcmd

import (
	"errors"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/resource"
)

// TopicsCmd is "gesta topics".
type TopicsCmd struct {
	List     topicsListCmd     `cmd:"" name:"list" help:"List topics."`
	Describe topicsDescribeCmd `cmd:"" name:"describe" help:"Show a topic's shards, event count, and retention and compaction status."`
	Counts   topicsCountsCmd   `cmd:"" name:"counts" help:"Show a histogram of a topic's events over time."`
	Create   topicsCreateCmd   `cmd:"" name:"create" help:"Create a topic. Topics are also created automatically on the first append."`
	Delete   topicsDeleteCmd   `cmd:"" name:"delete" help:"Delete a topic. To delete a topic that has events, pass --with-events."`

	ResumeRetention topicsResumeRetentionCmd `cmd:"" name:"resume-retention" help:"Resume retention and compaction after a recovery or restore."`
}

// Help returns the detailed help for gesta topics list.
func (topicsListCmd) Help() string {
	return `Event counts come from the node that serves the request, and may briefly be stale on a node that was disconnected.`
}

type topicsListCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	Prefix             string                `name:"prefix" placeholder:"PREFIX" help:"List only topics whose name starts with this prefix."`
	Limit              command.PositiveCount `name:"limit" placeholder:"N" help:"Maximum number of topics to list."`
}

type topicsDescribeCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	Topic              string `arg:"" name:"topic" help:"Topic name."`
}

type topicsCreateCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	Shard              []uint32 `name:"shard" xor:"where" placeholder:"N" help:"Shard to place the topic on, or a list such as 2,3,5 to partition it by key (default 1)."`
	Partitions         uint32   `name:"partitions" xor:"where" placeholder:"N" help:"Partition the topic across N shards, choosing the shards with the fewest topics."`
	Colocate           string   `name:"colocate" xor:"where" placeholder:"TOPIC" help:"Place the topic on the same shards as TOPIC, so that streams with the same key share a shard."`
	Topic              string   `arg:"" name:"topic" help:"Topic name: lowercase letters, digits, dots, hyphens and underscores."`
}

// Help returns the detailed help for gesta topics create.
func (topicsCreateCmd) Help() string {
	return `A topic's shards cannot be changed later. If the topic may need more throughput than one leader provides, create it with several
partitions. To set a retention or compaction policy, use "gesta apply".

Examples:

    gesta topics create audit --shard 2
    gesta topics create orders --partitions 8
    gesta topics create invoices --colocate orders`
}

// placement returns the options that select the topic's shards.
func (c *topicsCreateCmd) placement() (where []client.TopicOption) {
	if len(c.Shard) > 0 {
		where = append(where, client.OnShards(c.Shard...))
	}
	if c.Partitions > 0 {
		where = append(where, client.Partitioned(c.Partitions))
	}
	if c.Colocate != "" {
		where = append(where, client.ColocatedWith(c.Colocate))
	}
	return where
}

type topicsDeleteCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	WithEvents         bool   `name:"with-events" help:"Delete a non-empty topic together with its events."`
	DryRun             bool   `name:"dry-run" help:"Report what would be deleted and which readers are affected, without deleting anything."`
	Yes                bool   `name:"yes" help:"Confirm the deletion. Without this flag, --with-events only reports what would be deleted."`
	Topic              string `arg:"" name:"topic" help:"Topic name."`
}

// Help returns the detailed help for gesta topics delete.
func (topicsDeleteCmd) Help() string {
	return `With --with-events, all events in the topic are permanently deleted. Appends, including those from producers that are still running, do
not recreate the topic; use "gesta topics create". In a recreated topic, revisions do not restart at 1; they start above the deleted ones.

The pending timers and undelivered actions of the topic's entities are discarded. Actions to them get the outcome gone.`
}

// topicUserText describes what the deletion of a topic does to one of its users, which is given as KIND NAME.
func topicUserText(user string) string {
	switch kind, name, _ := strings.Cut(user, " "); kind {
	case resource.ReaderEntity:
		return "all entities of kind " + name + " lose their state"
	case resource.ReaderTimers:
		return "any pending timers and undelivered actions of kind " + name + " are discarded"
	default:
		return resource.TopicDeletionNote(kind, name)
	}
}

// withEvents deletes the topic and its events or, without --yes, reports what would be deleted.
func (c *topicsDeleteCmd) withEvents(a *command.App, server *client.Client) error {
	t, err := server.DeleteTopicWithEvents(a.Ctx, c.Topic, c.DryRun || !c.Yes)
	if err != nil {
		return a.TopicHint(server, c.Topic, err)
	}
	for _, user := range t.UsedBy {
		a.Note("%s", topicUserText(user))
	}
	noteDiscardedCount(a, t.UndeliveredActions)
	if t.UndeliveredActionsIncomplete {
		a.Note("not all pending timers and undelivered actions could be counted in time; more may be discarded")
	}
	if c.DryRun {
		return c.printDryRun(a, t)
	}
	if !c.Yes {
		return errs.New(errs.Invalid, "topic %s and %s would be permanently deleted; add --yes to confirm", c.Topic, display.Count(t.Events, "event"))
	}
	if c.JSON() {
		return a.PrintJSON(t)
	}
	a.Note("deleted topic %s with %s", c.Topic, display.Count(t.Events, "event"))
	if !t.Done {
		a.Note("some shards have no leader; the topic name becomes available once they have deleted their events")
	}
	return nil
}

// printDryRun reports the outcome of --dry-run.
func (c *topicsDeleteCmd) printDryRun(a *command.App, t client.DeletedTopic) error {
	events := display.Count(t.Events, "event")
	if t.Events > 0 && !c.WithEvents {
		return errs.New(errs.Invalid, "topic %s has %s, so deleting it requires --with-events", c.Topic, events)
	}
	if c.JSON() {
		return a.PrintJSON(t)
	}
	a.Note("dry run: topic %s and %s would be permanently deleted", c.Topic, events)
	return nil
}

func (c *topicsListCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	l := command.NewListing(a, c.OutputFlag, uint64(c.Limit), "topics",
		display.Column{Title: "topic", Min: 12}, display.Column{Title: "events", Right: true}, display.Column{Title: "shards", Right: true}, display.Column{Title: "created"}, display.Column{Title: "retention"})
	for t, err := range server.Topics(a.Ctx, c.Prefix) {
		if err != nil {
			return err
		}
		if more, err := l.Add(t, topicRow(t)...); !more || err != nil {
			return err
		}
	}
	return l.End(c.Prefix, "no topics found; create one with \"gesta append TOPIC/KEY TYPE\"")
}

func topicRow(t client.Topic) []string {
	return []string{t.Name, display.Thousands(t.Events), shardsText(t), display.TimeText(t.Created), retentionText(t.Keep)}
}

// shardsText lists the shards that store a topic.
func shardsText(t client.Topic) string {
	if len(t.Partitions) == 0 {
		return display.Number(uint64(t.Shard))
	}
	var list []string
	for _, n := range t.Partitions {
		list = append(list, display.Number(uint64(n)))
	}
	return strings.Join(list, ",")
}

func (c *topicsDescribeCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	t, err := server.Topic(a.Ctx, c.Topic)
	if err != nil {
		return a.TopicHint(server, c.Topic, err)
	}
	if t.Kafka != "" {
		return printBackedTopic(a, c.OutputFlag, server, t)
	}
	return printTopic(a, c.OutputFlag, t)
}

func printTopic(a *command.App, o command.OutputFlag, t client.Topic) error {
	if o.JSON() {
		return a.PrintJSON(t)
	}
	pairs := []string{"topic", t.Name, "events", display.Thousands(t.Events), "shards", shardsText(t), "created", display.TimeText(t.Created)}
	return a.PrintDetails(o, append(pairs, retentionDetails(t.Keep, time.Now())...)...)
}

func (c *topicsCreateCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	t, err := server.CreateTopic(a.Ctx, c.Topic, c.placement()...)
	if err != nil {
		return err
	}
	return printTopic(a, c.OutputFlag, t)
}

func (c *topicsDeleteCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	if c.WithEvents || c.DryRun {
		return c.withEvents(a, server)
	}
	if err := server.DeleteTopic(a.Ctx, c.Topic); err != nil {
		var refused *client.Error
		if errors.As(err, &refused) && refused.Details["events"] != "" {
			return command.WithHint(err, "to preview the deletion, run: gesta topics delete "+usertext.ShellWord(c.Topic)+" --with-events")
		}
		return a.TopicHint(server, c.Topic, err)
	}
	if c.JSON() {
		return a.PrintJSON(topicDeletedJSON{c.Topic, true})
	}
	a.Note("deleted topic %s", c.Topic)
	return nil
}

// topicDeletedJSON is the JSON output of gesta topics delete.
type topicDeletedJSON struct {
	Name    string `json:"name"`
	Deleted bool   `json:"deleted"`
}

// StreamsCmd is "gesta streams".
type StreamsCmd struct {
	List   streamsListCmd   `cmd:"" name:"list" help:"List the streams in a topic, sorted by key."`
	Delete streamsDeleteCmd `cmd:"" name:"delete" help:"Delete all events in a stream."`
}

type streamsListCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	Topic              string                `arg:"" name:"topic" help:"Topic name."`
	Prefix             string                `name:"prefix" placeholder:"PREFIX" help:"List only streams whose key starts with this prefix."`
	Limit              command.PositiveCount `name:"limit" placeholder:"N" help:"Maximum number of streams to list."`
}

// streamJSON is the JSON output for one stream of gesta streams list.
type streamJSON struct {
	Topic string `json:"topic"`
	client.Stream
}

func (c *streamsListCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	l := command.NewListing(a, c.OutputFlag, uint64(c.Limit), "streams",
		display.Column{Title: "key", Min: 16}, display.Column{Title: "revision", Right: true}, display.Column{Title: "offset", Right: true}, display.Column{Title: "time"})
	for s, err := range server.Streams(a.Ctx, c.Topic, c.Prefix) {
		if err != nil {
			return a.TopicHint(server, c.Topic, err)
		}
		if more, err := l.Add(streamJSON{c.Topic, s}, s.Key, display.Number(s.Revision), display.Number(s.Offset), display.TimeText(s.RecordedTime)); !more || err != nil {
			return err
		}
	}
	return l.End(c.Prefix, "no streams found")
}
