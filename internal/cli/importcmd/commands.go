package importcmd

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/cli/tabular"
	"github.com/gesta-db/gesta/internal/event"
)

// With --command, each line is a command that creates one entity. Its ID depends only on its content, and it expects an
// entity without events, so it can succeed only once.

const (
	// maxCommandsInFlight is enough to keep a handler busy while earlier commands are being stored.
	maxCommandsInFlight = 256
	// linesPerExtraCommand is the number of completed lines after which one more command may be in flight. A file that is
	// wrong near its beginning therefore stops before later rows are sent.
	linesPerExtraCommand = 8
)

// sentCommand is a line whose command is in flight.
type sentCommand struct {
	parsedLine
	done    chan struct{} // closed once the next two fields are set
	isKnown bool          // an earlier import has executed it
	err     error
}

// sendCommands sends the parsed lines as commands, and counts their results in order. If the import stops, it still
// waits for the commands in flight.
func (im *importer) sendCommands() {
	go im.read() // in its own goroutine, because reading a pipe may block forever
	var inFlight []*sentCommand
	keysInFlight := map[string]bool{}
	completeOldest := func() {
		im.completeCommand(inFlight[0])
		delete(keysInFlight, inFlight[0].key)
		inFlight = inFlight[1:]
	}
	for lines := im.ahead; lines != nil && im.ctx.Err() == nil; {
		var next <-chan parsedLine
		var oldestDone <-chan struct{}
		if len(inFlight) < min(1+im.total.Lines/linesPerExtraCommand, maxCommandsInFlight) {
			next = lines
		}
		if len(inFlight) > 0 {
			oldestDone = inFlight[0].done
		}
		select {
		case <-im.ctx.Done():
		case <-oldestDone:
			completeOldest()
		case l, more := <-next:
			if !more {
				lines = nil
				break
			}
			// Of two lines with the same key, the first must create the entity.
			for keysInFlight[l.key] {
				completeOldest()
			}
			keysInFlight[l.key] = true
			inFlight = append(inFlight, im.startCommand(l))
			if l.parseErr != nil && !im.skip {
				lines = nil
			}
		}
	}
	for len(inFlight) > 0 {
		completeOldest()
	}
}

// startCommand starts to execute the command of a line, unless the line is invalid or the import has stopped.
func (im *importer) startCommand(l parsedLine) *sentCommand {
	c := &sentCommand{parsedLine: l, done: make(chan struct{}), err: cmp.Or(l.readErr, l.parseErr, im.ctx.Err())}
	if c.err != nil {
		close(c.done)
		return c
	}
	go func() {
		defer close(c.done)
		c.isKnown, c.err = im.createEntity(&c.parsedLine)
	}()
	return c
}

// completeCommand waits for the result of a line and counts it.
func (im *importer) completeCommand(c *sentCommand) {
	<-c.done
	im.count(func(t *Totals) { t.Lines++ })
	switch {
	case c.readErr != nil:
		im.halt(c.readErr)
	case c.err != nil:
		im.handleRejection(c.number, im.explainCommandError(c.err))
	default:
		im.count(func(t *Totals) {
			if c.isKnown {
				t.Known++
			} else {
				t.New++
			}
			im.progress.Set(t.New+t.Known, c.fraction)
		})
	}
}

// commandFor returns the command that creates the entity with a key.
func (im *importer) commandFor(key string, data []byte) client.Command {
	// Later releases must compute the same ID, or they would not recognize the entities of this import.
	sum := sha256.Sum256([]byte(im.typ + "\x00" + key + "\x00" + string(data)))
	return client.Command{
		Kind: im.topic, Key: key, Name: im.typ, ID: "import-" + hex.EncodeToString(sum[:16]),
		Payload: client.Payload{ContentType: jsondata.TypeJSON, Data: data}, Metadata: importedMetadata,
		Expect: client.None(), Strict: !im.fieldsUndeclared.Load(),
	}
}

// importedMetadata lets a subscription's filter recognize the events of imported commands.
var importedMetadata = map[string]string{"imported": "true"}

// createEntity executes the command of a line, and reports whether an earlier import has done so.
func (im *importer) createEntity(l *parsedLine) (isKnown bool, err error) {
	c := im.commandFor(l.key, l.event.Data)
	outcome, err := im.execute(c, im.commandTimeout)
	switch {
	case client.CodeOf(err) == client.CodeConflict, detail(err, "reason") == reasonUnreadable: // the entity exists
		err = im.checkCreatedBy(c)
		return err == nil, err
	case err == nil && outcome.Revision == 0:
		return false, errs.New(errs.Invalid, "command %s was accepted without an event, so it did not create %s/%s", c.Name, c.Kind, c.Key)
	}
	return outcome.Repeated, err
}

// checkCreatedBy returns an error unless a command created its existing entity. The server forgets the command's ID
// after the deduplication window, but the first event still names it.
func (im *importer) checkCreatedBy(c client.Command) error {
	r := im.server.Read(im.inFlightCtx, client.StreamScope(c.Kind, c.Key), client.ReadOptions{Limit: 1})
	defer r.Close()
	first, err := r.Next()
	code := client.CodeOf(err)
	switch {
	case err == nil && (first.Metadata[event.CausationID] == c.ID || first.ID == c.ID+"/0"): // a handler may set either
		return nil
	case err == nil && first.Revision == 1:
		return errs.New(errs.Invalid, "%s/%s already exists, and was not created from an identical line", c.Kind, c.Key)
	case code == client.CodeForbidden:
		return errs.New(errs.Invalid, "%s/%s already exists; you need the read permission to find out whether an earlier import created it", c.Kind, c.Key)
	case err == nil, errors.Is(err, io.EOF), code == client.CodeNotFound, code == client.CodeTrimmed:
		return errs.New(errs.Invalid, "%s/%s already exists or was erased, and its first event is no longer stored", c.Kind, c.Key)
	}
	return err
}

// explainCommandError adds the remedy for a command that does not match the input's columns or fields.
func (im *importer) explainCommandError(err error) error {
	if detail(err, "reason") == reasonNoFittingBuild {
		return command.WithHint(err, "each column or field except the key must be a field of the command; in a table, --names renames the columns")
	}
	name, isField := strings.CutPrefix(detail(err, "field"), "data.")
	if !isField || client.CodeOf(err) != client.CodeInvalid {
		return err
	}
	if name == im.keyField() {
		return command.WithHint(err, "the key is not sent as a field; remove "+name+" from the command, or copy it to another column or field")
	}
	if im.rows == nil || strings.Contains(name, ".") {
		return err
	}
	i := slices.IndexFunc(im.rows.table.Columns, func(c tabular.Column) bool { return c.Name == name })
	if i < 0 {
		return command.WithHint(err, "the file has no column "+name+"; --names renames the columns")
	}
	column := im.rows.table.Columns[i]
	likely := tabular.Text
	if column.Example == "t" || column.Example == "f" { // as PostgreSQL exports a boolean
		likely = tabular.Boolean
	}
	if column.Type == likely {
		return err
	}
	flag := display.FlagWord("--column", name+"="+string(likely))
	remedy := fmt.Sprintf("column %s has the type %s; if the command expects the type %s, pass %s", name, column.Type, likely, flag)
	return command.WithHint(err, remedy, "otherwise, fix the row or pass --on-error skip")
}
