package eventcmd

import (
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

type topicsCountsCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	Topic              string `arg:"" name:"topic" help:"Topic name."`
	From               string `name:"from" placeholder:"TIME" help:"Start of the time range: 2026-01-01 (UTC), 2026-01-01T12:00:00Z, -7d, -2h, or start for the topic's creation time (default: 24 hours before --to)."`
	To                 string `name:"to" placeholder:"TIME" help:"End of the time range, in the same formats as --from, or end for now (default: the end of the current hour)."`
	Buckets            uint32 `name:"buckets" placeholder:"N" default:"24" help:"Number of intervals to divide the range into, up to 10,000 (default 24)."`
}

// Help returns the detailed help for gesta topics counts.
func (topicsCountsCmd) Help() string {
	return `Examples:

    gesta topics counts orders
    gesta topics counts orders --from -7d --buckets 7
    gesta topics counts orders --from 2026-01-01 --to 2026-02-01 --buckets 31 -o json`
}

// bucket is the JSON output for one interval of gesta topics counts.
type bucket struct {
	From   time.Time `json:"from"`
	To     time.Time `json:"to"`
	Events uint64    `json:"events"`
}

func (c *topicsCountsCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	counts, err := server.Counts(a.Ctx, c.Topic, client.CountsOptions{From: c.From, To: c.To, Buckets: c.Buckets})
	if err != nil {
		return a.TopicHint(server, c.Topic, err)
	}
	if c.JSON() {
		return printBuckets(a, counts)
	}
	return chart(a, c.OutputFlag, counts)
}

// printBuckets prints one JSON object for each interval of a histogram.
func printBuckets(a *command.App, c client.Counts) error {
	for i, n := range c.Counts {
		from := c.From.Add(time.Duration(i) * c.Width)
		if err := a.PrintJSON(bucket{from, from.Add(c.Width), n}); err != nil {
			return err
		}
	}
	return nil
}

// barCells is the width of the longest bar. With the time and count columns, a line still fits a narrow terminal.
const barCells = 40

// chart prints a histogram with one line per interval.
func chart(a *command.App, o command.OutputFlag, c client.Counts) error {
	t := display.NewTable(a.Out, o.Width(a.Env), display.Column{Title: "from"}, display.Column{Title: "events", Right: true}, display.Column{Min: 8})
	layout := time.RFC3339
	if c.Width%time.Second != 0 {
		layout = time.RFC3339Nano
	}
	var total, peak uint64
	if len(c.Counts) > 0 {
		peak = slices.Max(c.Counts)
	}
	for i, n := range c.Counts {
		total += n
		if err := t.Row(c.From.Add(time.Duration(i)*c.Width).Format(layout), display.Thousands(n), chartBar(n, peak)); err != nil {
			return err
		}
	}
	if err := t.Flush(); err != nil {
		return err
	}
	a.Note("%s up to %s", display.Count(total, "event"), c.To.Format(layout))
	return nil
}

// chartBar draws n relative to peak, with a resolution of an eighth of a cell. A nonzero count is always visible.
func chartBar(n, peak uint64) string {
	if n == 0 {
		return ""
	}
	eighths := max(1, int(float64(n)/float64(peak)*barCells*8))
	parts := []string{"", "▏", "▎", "▍", "▌", "▋", "▊", "▉"}
	return strings.Repeat("█", eighths/8) + parts[eighths%8]
}
