package clustercmd

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// StatusCmd is "gesta status".
type StatusCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	Check              bool `name:"check" help:"Exit with code 5 if the cluster has a problem, including a warning. Advice, such as the forecast disk_filling, does not count. If the problems cannot be listed, exit with the code of that error."`
}

// Run executes the command.
func (c *StatusCmd) Run(a *command.App) error {
	server, err := a.ConnectNoWait(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	s, err := server.Status(a.Ctx)
	if err != nil {
		return err
	}
	if s.Version != a.Version {
		a.Note("server version %s differs from client version %s", s.Version, a.Version)
	}
	list := listProblems(a, server, s)
	if c.JSON() {
		s.Reasons = append(s.Reasons, list.actionReasons()...)
		out := statusJSON{Status: s, Shards: shardsJSON(s.Shards), Problems: list.problems}
		if list.err != nil {
			_, out.ProblemsError = command.CodeOf(list.err)
		}
		err = a.PrintJSON(out)
	} else {
		err = c.print(a, s, list)
	}
	if err != nil || !c.Check {
		return err
	}
	return list.check()
}

func (c *StatusCmd) print(a *command.App, s client.Status, list problemList) error {
	if len(list.problems) > 0 && s.Ready && len(s.Reasons) == 0 {
		s.Reasons = []string{"the cluster has problems"}
	}
	if s.Uptime == 0 { // the caller lacks the observe permission
		a.Note("more details require the observe permission; see gesta whoami")
		return a.PrintDetails(c.OutputFlag, "address", s.Addr, "node", s.NodeID, "cluster", s.ClusterID, "version", s.Version, "ready", readinessText(s), "problems", "unknown")
	}
	details := []string{
		"address", s.Addr,
		"node", s.NodeID,
		"cluster", s.ClusterID,
		"version", s.Version,
		"up", s.Uptime.Truncate(time.Second).String(),
		"ready", readinessText(s),
		"problems", list.summary(),
		"topics", display.Thousands(uint64(s.Topics)),
		"disk free", display.BytesText(s.DiskFreeBytes) + ", appends are rejected below " + display.BytesText(s.DiskFloorBytes),
	}
	if size := preallocatedBytes(s.Shards); size > 0 {
		details = append(details, "reserved", display.BytesText(size)+", preallocated on disk for future events")
	}
	if err := a.PrintDetails(c.OutputFlag, details...); err != nil {
		return err
	}
	if _, err := a.Out.Write([]byte{'\n'}); err != nil {
		return err
	}
	if err := printShards(a, c.OutputFlag, s.Shards); err != nil {
		return err
	}
	return list.print(a)
}

func preallocatedBytes(shards []client.ShardStatus) (total uint64) {
	for _, s := range shards {
		total += s.PreallocatedBytes
	}
	return total
}

// statusJSON is the JSON output of gesta status.
type statusJSON struct {
	client.Status
	Shards []shardJSON `json:"shards"`
	// Problems is null if the problems are unknown, and ProblemsError is then the reason.
	Problems      []client.Problem `json:"problems"`
	ProblemsError string           `json:"problems_error,omitempty"`
}

// shardJSON encodes the history ID in hexadecimal, like the HTTP API, because it is too large for jq and JavaScript
// numbers.
type shardJSON struct {
	client.ShardStatus
	History string `json:"history"`
}

func shardsJSON(shards []client.ShardStatus) []shardJSON {
	shown := make([]shardJSON, len(shards))
	for i, s := range shards {
		shown[i] = shardJSON{s, strconv.FormatUint(s.History, 16)}
	}
	return shown
}

// readinessText describes whether a node is ready, with the reasons if it reports any.
func readinessText(s client.Status) string {
	reason := strings.Join(s.Reasons, "; ")
	switch {
	case !s.Ready:
		return strings.TrimSuffix("no: "+reason, ": ")
	case reason != "":
		return "yes, but " + reason
	}
	return "yes"
}

func printShards(a *command.App, o command.OutputFlag, shards []client.ShardStatus) error {
	t := display.NewTable(a.Out, o.Width(a.Env), display.Column{Title: "shard", Right: true}, display.Column{Title: "role"}, display.Column{Title: "leader"}, display.Column{Title: "term", Right: true},
		display.Column{Title: "events", Right: true}, display.Column{Title: "unapplied", Right: true}, display.Column{Title: "segments", Right: true},
		display.Column{Title: "unsealed", Right: true}, display.Column{Title: "log", Right: true}, display.Column{Title: "index", Right: true},
		display.Column{Title: "on disk", Right: true})
	for _, s := range shards {
		if err := t.Row(display.Number(uint64(s.Shard)), s.Role, cmp.Or(s.Leader, "-"), display.Number(s.Term), display.Thousands(s.LastOffset), display.Number(s.CommitIndex-min(s.AppliedIndex, s.CommitIndex)),
			display.Number(s.Segments), display.Number(s.UnsealedSegments), display.BytesText(s.LogBytes), display.BytesText(s.IndexBytes),
			display.BytesText(s.LogDiskBytes+s.IndexBytes+s.PreallocatedBytes)); err != nil {
			return err
		}
	}
	return t.Flush()
}
