package eventcmd

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/resource"
)

// retentionText formats a topic's retention policy, for example "age 30d, events 1000".
func retentionText(k *client.TopicRetention) string {
	if k == nil {
		return ""
	}
	var rule resource.RetentionPolicy
	if json.Unmarshal(k.Rule, &rule) != nil {
		return string(k.Rule) // written by a newer version
	}
	var parts []string
	add := func(name string, value any, given bool) {
		if given {
			parts = append(parts, fmt.Sprint(name, " ", value))
		}
	}
	add("age", rule.Age, rule.Age > 0)
	add("bytes", rule.Bytes, rule.Bytes > 0)
	add("events", rule.Events, rule.Events > 0)
	if rule.ExpireEntities {
		parts = append(parts, "expire_entities")
	}
	if rule.Newest {
		parts = append(parts, resource.KeepNewest)
	}
	add("state", rule.State, rule.State != "")
	if rule.After != nil {
		add("after", rule.After, true)
	}
	add("states", rule.States, rule.States > 0)
	return strings.Join(parts, ", ")
}

// retentionDetails returns the name and value pairs that describe a topic's retention status.
func retentionDetails(k *client.TopicRetention, now time.Time) (pairs []string) {
	if k == nil {
		return nil
	}
	pairs = []string{"retention", retentionText(k)}
	if k.Paused {
		pairs = append(pairs, "", "paused by a recovery, a restore or --paused; run \"gesta topics resume-retention\" to delete events again")
	}
	if k.From.After(now) {
		pairs = append(pairs, "", "takes effect at "+display.TimeText(k.From))
	}
	for _, s := range k.Shards {
		name := "shard " + display.Number(uint64(s.Shard))
		pairs = append(pairs, name, shardRetentionText(&s))
		for _, h := range s.Holders {
			what := display.BytesText(h.Bytes)
			if h.Bytes == 0 {
				what = "superseded events"
			}
			held := fmt.Sprintf("deletion of %s blocked by %s %s since %s", what, h.Kind, h.Name, display.TimeText(h.Since))
			switch {
			case !h.Until.IsZero():
				held += ", until " + display.TimeText(h.Until)
			case h.Kind == "subscription": // only those that deliver actions have no time limit
				held += ", until its pending actions are delivered or abandoned"
			default:
				held += ", which retains all events"
			}
			pairs = append(pairs, "", held)
		}
	}
	return pairs
}

func shardRetentionText(s *client.ShardRetention) string {
	parts := []string{"log size " + display.BytesText(s.Bytes)}
	if !s.Oldest.IsZero() {
		parts[0] += ", oldest event " + display.TimeText(s.Oldest)
	}
	if !s.Trimmed.IsZero() {
		parts = append(parts, "last trimmed at "+display.TimeText(s.Trimmed))
	}
	if s.Due > 0 {
		parts = append(parts, display.BytesText(s.Due)+" due for deletion")
	}
	if s.Waits != "" {
		parts = append(parts, "further deletion is waiting: "+s.Waits)
	}
	if !s.ClockJumped.IsZero() {
		parts = append(parts, clockText(s))
	}
	return strings.Join(parts, "; ")
}

// clockText explains how a clock jump affects age-based deletion.
func clockText(s *client.ShardRetention) string {
	return "the system clock jumped at " + display.TimeText(s.ClockJumped) +
		", so age-based deletion is delayed by the size of the jump until " + display.TimeText(s.ClockTrusted) +
		"; if the clock is correct, run gesta apply --now"
}

type topicsResumeRetentionCmd struct {
	command.Remote `embed:""`
	All            bool   `name:"all" help:"Resume the retention of all topics."`
	Topic          string `arg:"" name:"topic" optional:"" help:"Topic name. Required unless --all is set."`
}

// Help returns the detailed help for gesta topics resume-retention.
func (topicsResumeRetentionCmd) Help() string {
	return `A recovery, a restore and "gesta serve --paused" pause all retention policies, because they could delete the events that you have
just restored. Once a policy resumes, it immediately deletes the events that have expired. To keep them, apply another policy first.`
}

func (c *topicsResumeRetentionCmd) Run(a *command.App) error {
	if c.All == (c.Topic != "") {
		return errs.New(errs.Invalid, "specify either a topic or --all")
	}
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	resumed, err := server.ResumeRetention(a.Ctx, c.Topic)
	switch {
	case err != nil:
		return err
	case len(resumed) == 0:
		a.Note("no retention policy was paused")
	default:
		a.Note("resumed the retention of %s", strings.Join(resumed, ", "))
	}
	return nil
}
