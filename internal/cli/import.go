package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/client"
)

type importCmd struct {
	remote `embed:""`
	output `embed:""`

	File     string `arg:"" name:"file" help:"File with one JSON CloudEvent per line (or plain JSON data, with --type), optionally gzipped; - reads standard input."`
	Topic    string `name:"topic" required:"" placeholder:"TOPIC" help:"Topic to import into. It is created if it does not exist."`
	KeyFrom  string `name:"key-from" default:"subject" placeholder:"NAME" help:"CloudEvents attribute to use as the stream key: subject, source, type, id or the name of an extension attribute. Use data.FIELD for a field of the data, or none to put all events in one stream with an empty key (default subject)."`
	Type     string `name:"type" placeholder:"TYPE" help:"Treat each line as plain JSON data instead of a CloudEvent, and import it with this event type. Use --key-from data.FIELD to set the key."`
	OnError  string `name:"on-error" enum:"stop,skip" default:"stop" help:"Action on an invalid line: stop the import, or skip the line and continue (default stop)."`
	NoCreate bool   `name:"no-create" help:"Fail if the topic does not exist, instead of creating it."`
}

// Help returns the detailed help for gesta import.
func (importCmd) Help() string {
	return `Imports are idempotent. Within its stream, an event is identified by its CloudEvents source and id attributes together, so importing
the same file again adds nothing, no matter how much later. To guarantee this, the import looks for each event in its stream before
writing it, so importing into existing streams is slower. A line without an id gets one derived from its line number and the file's
content up to that line. Events with the same key keep their order.

If the server becomes unavailable, the import waits and then resumes. Use --timeout to limit the wait.

Examples:

    gesta import history.ndjson.gz --topic files
    gesta import customers.json --topic customers --type CustomerImported --key-from data.id
    gesta export --topic orders | gesta import - --topic orders --addr other:7070`
}

// noTimeout is a timeout that never expires in practice. Imports use it unless --timeout is given, so that they wait
// out any outage.
const noTimeout = 100 * 365 * 24 * time.Hour

func (c *importCmd) Run(a *app) error {
	key, err := parseKeyFrom(c.KeyFrom)
	if err != nil {
		return err
	}
	from, err := a.openSource(c.File)
	if err != nil {
		return err
	}
	defer from.close()
	if !a.timeoutGiven {
		c.Timeout = noTimeout
	}
	server, err := a.connect(c.remote)
	if err != nil {
		return err
	}
	defer server.Close()
	hadEvents, err := hasEvents(a.ctx, server, c.Topic)
	if err != nil {
		return err
	}
	m := &importer{app: a, server: server, source: from, topic: c.Topic, key: key, keyPath: dataPath(c.KeyFrom), typ: c.Type, skip: c.OnError == "skip", noCreate: c.NoCreate, hadEvents: hadEvents}
	total, err := m.run()
	a.noteImported(total)
	if err == nil && c.json() {
		return a.printJSON(total)
	}
	if a.ctx.Err() != nil {
		return withHint(err, "interrupted: run the same import again to resume; events that were already imported are skipped")
	}
	switch client.CodeOf(err) {
	case client.CodeNotFound:
		return a.topicHint(server, c.Topic, err)
	case client.CodeUnknownOutcome, client.CodeUnavailable, client.CodeNoLeader, client.CodeBusy, client.CodeNoSpace:
		return withHint(err, "run the same import again to resume; events that were already imported are skipped")
	}
	return err
}

// hasEvents reports whether a topic exists and is not empty.
func hasEvents(ctx context.Context, server *client.Client, topic string) (bool, error) {
	t, err := server.Topic(ctx, topic)
	if client.CodeOf(err) == client.CodeNotFound {
		return false, nil
	}
	return t.Events > 0, err
}

// noteImported prints the summary of an import.
func (a *app) noteImported(t importTotals) {
	elapsed := time.Duration(t.Seconds * float64(time.Second))
	skipped := ""
	if t.Skipped > 0 {
		skipped = ", " + count(uint64(t.Skipped), "invalid line") + " skipped"
	}
	a.note("%s: %s imported, %s already present%s; %s, %s", t.Topic, count(uint64(t.New), "event"), thousands(uint64(t.Known)), skipped,
		secondsText(elapsed), rate(t.New+t.Known, elapsed))
}

// secondsText formats a duration in seconds, or as M:SS or H:MM:SS from one minute.
func secondsText(d time.Duration) string {
	if d >= time.Minute {
		return clockTime(d)
	}
	return fmt.Sprintf("%.1f s", d.Seconds())
}
