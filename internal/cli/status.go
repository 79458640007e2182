package cli

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
)

type statusCmd struct {
	remote `embed:""`
	output `embed:""`
}

func (c *statusCmd) Run(a *app) error {
	server, err := a.connectNoWait(c.remote)
	if err != nil {
		return err
	}
	defer server.Close()
	s, err := server.Status(a.ctx)
	if err != nil {
		return err
	}
	if s.Version != a.Version {
		a.note("server version %s differs from client version %s", s.Version, a.Version)
	}
	if s.Ready && s.Uptime > 0 {
		s.Reasons = append(s.Reasons, a.actionWarnings(server)...)
	}
	if c.json() {
		return a.printJSON(statusJSON{s, shardsJSON(s.Shards)})
	}
	if s.Uptime == 0 { // the caller lacks the observe permission
		a.note("more details require the observe permission; see gesta whoami")
		return a.printDetails(c.output, "address", s.Addr, "node", s.NodeID, "cluster", s.ClusterID, "version", s.Version, "ready", readinessText(s))
	}
	if err := a.printDetails(c.output,
		"address", s.Addr,
		"node", s.NodeID,
		"cluster", s.ClusterID,
		"version", s.Version,
		"up", s.Uptime.Truncate(time.Second).String(),
		"ready", readinessText(s),
		"topics", thousands(uint64(s.Topics)),
		"disk free", bytesText(s.DiskFreeBytes)+", appends are rejected below "+bytesText(s.DiskFloorBytes)); err != nil {
		return err
	}
	if _, err := a.Out.Write([]byte{'\n'}); err != nil {
		return err
	}
	return a.printShards(c.output, s.Shards)
}

// statusJSON is the JSON output of gesta status.
type statusJSON struct {
	client.Status
	Shards []shardJSON `json:"shards"`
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
	why := strings.Join(s.Reasons, "; ")
	switch {
	case !s.Ready:
		return strings.TrimSuffix("no: "+why, ": ")
	case why != "":
		return "yes, but " + why
	}
	return "yes"
}

func (a *app) printShards(o output, shards []client.ShardStatus) error {
	t := newTable(a.Out, o.width(a.Env), column{title: "shard", right: true}, column{title: "role"}, column{title: "leader"}, column{title: "term", right: true},
		column{title: "events", right: true}, column{title: "unapplied", right: true}, column{title: "segments", right: true},
		column{title: "unsealed", right: true}, column{title: "log", right: true}, column{title: "index", right: true})
	for _, s := range shards {
		if err := t.row(number(uint64(s.Shard)), s.Role, cmp.Or(s.Leader, "-"), number(s.Term), thousands(s.LastOffset), number(s.CommitIndex-min(s.AppliedIndex, s.CommitIndex)),
			number(s.Segments), number(s.UnsealedSegments), bytesText(s.LogBytes), bytesText(s.IndexBytes)); err != nil {
			return err
		}
	}
	return t.flush()
}
