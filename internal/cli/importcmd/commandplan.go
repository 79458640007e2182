package importcmd

import (
	"cmp"
	"encoding/json"
	"math"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/resource"
)

// notImported is the condition with which a subscription skips the events of imported commands.
const notImported = "!has(metadata.imported)"

// planCommands reports the effects of an import with --command, and returns an error unless it may start. timeout limits
// the wait for a handler.
func (c *ImportCmd) planCommands(im *importer, timeout time.Duration) error {
	im.commandTimeout = c.Timeout
	im.ctx, im.inFlightCtx = im.app.Ctx, im.app.Ctx // until the import runs
	switch err := im.noteSubscriptions(); client.CodeOf(err) {
	case "":
	case client.CodeForbidden:
		im.warnOfUnlistedSubscriptions(err)
	default:
		return err
	}
	if err := im.checkCommand(timeout); err != nil || c.Yes {
		return err
	}
	return im.countCommands()
}

// noteSubscriptions lists the consumer groups, webhooks and entity sinks of the topic. They act on each event, for example
// by sending a welcome mail.
func (im *importer) noteSubscriptions() error {
	all, _, err := im.server.Resources(im.app.Ctx, resource.KindSubscription)
	for _, r := range all {
		body, _ := resource.Parse(resource.KindSubscription, r.Spec) // the server has validated it
		s, ok := body.(*resource.Subscription)
		if ok && s.Reads(im.topic) && (s.To.Consumers != nil || s.To.HTTP != nil || s.To.Entity != nil) {
			im.app.Note("subscription %s %s", r.Name, describeDelivery(s))
		}
	}
	return err
}

// warnOfUnlistedSubscriptions reports an error of noteSubscriptions that does not stop the command.
func (im *importer) warnOfUnlistedSubscriptions(err error) {
	_, message := command.CodeOf(err)
	im.app.Note("warning: cannot list the subscriptions that will receive these events: %s", message)
}

// describeDelivery states whether a subscription receives the events of imported commands.
func describeDelivery(s *resource.Subscription) string {
	where := strings.TrimSpace(string(s.Where))
	if where == notImported {
		return "will skip these events, because it has: where: '" + notImported + "'"
	}
	var filter []string
	if len(s.Types) > 0 {
		filter = append(filter, "types: ["+strings.Join(s.Types, ", ")+"]")
	}
	if len(s.Tags) > 0 {
		filter = append(filter, "tags: ["+strings.Join(s.Tags, ", ")+"]")
	}
	if s.KeyPrefix != "" {
		filter = append(filter, "key_prefix: "+s.KeyPrefix)
	}
	if where != "" {
		filter = append(filter, "where: '"+strings.ReplaceAll(where, "'", "''")+"'")
	}
	text := "will receive these events"
	if filter != nil {
		text += " if they match its filter (" + strings.Join(filter, ", ") + ")"
	}
	switch {
	case where == "":
		return text + ", unless it has: where: '" + notImported + "'"
	case strings.Contains(where, notImported):
		return text
	}
	return text + ", unless its where also requires " + notImported
}

// checkCommand returns an error unless a handler accepts the command, with all the columns of a table. Otherwise, a
// column that is empty in the first rows would stop the import halfway.
func (im *importer) checkCommand(timeout time.Duration) error {
	c := im.commandFor("import", []byte("{}"))
	c.Strict = false // the error then lists the commands
	if err := im.probe(c, timeout); err != nil || im.rows == nil {
		return err
	}
	columns := map[string]any{}
	for _, column := range im.rows.table.Columns {
		if column.Name != im.keyField() && column.Example != "" {
			columns[column.Name] = nil
		}
	}
	data, _ := json.Marshal(columns) // it has only strings and nulls
	return im.explainCommandError(im.probe(im.commandFor("import", data), timeout))
}

// probe sends a command that expects an impossible revision. The server routes it, but never passes it to a handler.
func (im *importer) probe(c client.Command, timeout time.Duration) error {
	c.ID, c.Expect = "", client.Revision(math.MaxInt64)
	_, err := im.execute(c, timeout)
	if code := client.CodeOf(err); code == client.CodeConflict || code == client.CodeGone {
		return nil
	}
	return err
}

// countCommands reads the input, and returns the error that asks the user to confirm the import.
func (im *importer) countCommands() error {
	count := uint64(0)
	for l, more := im.next(); more; l, more = im.next() {
		switch err := cmp.Or(l.readErr, im.app.Ctx.Err()); {
		case err != nil:
			return err
		case l.parseErr == nil:
			count++
		default:
			if err := im.handleBadLine(l.number, l.parseErr); err != nil {
				return err
			}
		}
	}
	return errs.New(errs.Invalid, "%s would be sent; add --yes to confirm", display.Count(count, "command"))
}
