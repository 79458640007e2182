package importcmd

import (
	"math"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
)

// An event that no attached build can fold makes every later command of its entity fail. The import finds such a line in
// three steps, and a valid file needs only the first:
//
//  1. checkTypes runs ahead of the appends. It selects the lines that a build's declared type rejects or cannot fully check.
//  2. foldSelected waits until the earlier batches are stored, and has the handlers fold the streams of those lines.
//  3. refuseUnloadable confirms a failure once the earlier lines of its stream are stored too.

// trustThreshold is the number of selected lines of an event type that the handlers must fold, without a failure, before
// the import relies on the declared type alone. Suppose that every row has a time without an offset. A Go build fails on
// the first, but a Python build would have to fold the whole file, which takes several times as long as the import.
const trustThreshold = 500

// checkTypes returns the indexes of the lines that a handler must fold.
func (im *importer) checkTypes(lines []parsedLine) (map[int]string, error) {
	if !im.hasStartedBuild.Load() {
		// Most topics have none, so their events are not sent twice.
		_, err := im.checkEvents(&gestav1.CheckEventsRequest{TypesOnly: true}, nil, everyLine)
		if err != nil || !im.hasStartedBuild.Load() {
			return nil, err
		}
	}
	return im.checkEvents(&gestav1.CheckEventsRequest{TypesOnly: true, TrustedTypes: im.trustedTypes()}, lines, everyLine)
}

func everyLine(*parsedLine) bool { return true }

// foldSelected waits for the check of a batch's types, and sets the foldFailure of the selected lines.
func (im *importer) foldSelected(b *batch) error {
	im.awaitingServer.Store(true)
	defer im.awaitingServer.Store(false)
	<-b.typesChecked
	if b.err != nil || len(b.selected) == 0 {
		return b.err
	}
	if err := im.window.waitIdle(im.ctx); err != nil {
		return err
	}
	isSelected, linesByKey := map[string]bool{}, map[string]int{}
	for i := range b.selected {
		b.lines[i].isSelected = true
		isSelected[b.lines[i].key] = true
	}
	for i := range b.lines {
		linesByKey[b.lines[i].key]++
	}
	q := &gestav1.CheckEventsRequest{TrustedTypes: im.trustedTypes()}
	failures, err := im.checkEvents(q, b.lines, func(l *parsedLine) bool { return isSelected[l.key] && !l.isStored() })
	for i, message := range failures {
		l := &b.lines[i]
		l.foldFailure = message
		l.isFailureConfirmed = linesByKey[l.key] == 1
	}
	return err
}

// refuseUnloadable returns the error that stops the import at a new line that no attached build can fold.
// isNewVersion is set for a row that foldSelected has omitted, because another version of it is stored.
func (im *importer) refuseUnloadable(l *parsedLine, isNewVersion bool) error {
	isSuspect := l.foldFailure != "" && !l.isFailureConfirmed // its stream was folded as a whole
	if isSuspect || isNewVersion && l.isSelected {
		if err := im.window.waitIdle(im.ctx); err != nil {
			return err
		}
		// No type is trusted here. One that has reached the threshold since foldSelected would hide the failure.
		failures, err := im.checkEvents(&gestav1.CheckEventsRequest{}, []parsedLine{*l}, everyLine)
		if err != nil {
			return err
		}
		l.foldFailure = failures[0]
	}
	if l.isSelected {
		im.countFold(l)
	}
	if l.foldFailure == "" {
		return nil
	}
	const text = "line %d of %s: no attached build can load %s/%s with this event: %s"
	if im.skip || l.isExported { // skipping the line would leave a hole in its stream
		im.app.NoteAbove(im.progress, "warning: "+text+"; it is imported nevertheless", l.number, im.source.name, im.topic, l.key, l.foldFailure)
		return nil
	}
	remedy := "fix the line and run the import again (already imported events are skipped)"
	if im.rows != nil {
		remedy = "fix the row, or set the type of its column, as with --column NAME=text; then run the import again"
	}
	return command.WithHint(errs.New(errs.Invalid, text, l.number, im.source.name, im.topic, l.key, l.foldFailure),
		remedy, "if you will deploy a build that reads the event, pass --unchecked")
}

// countFold records the confirmed result of a selected line.
func (im *importer) countFold(l *parsedLine) {
	im.mu.Lock()
	defer im.mu.Unlock()
	if l.foldFailure != "" {
		im.foldsByType[l.event.Type] = math.MinInt
	}
	im.foldsByType[l.event.Type]++
}

// trustedTypes returns the event types that have reached trustThreshold.
func (im *importer) trustedTypes() (types []string) {
	im.mu.Lock()
	defer im.mu.Unlock()
	for typ, folds := range im.foldsByType {
		if folds >= trustThreshold {
			types = append(types, typ)
		}
	}
	return types
}

// checkEvents adds some of the lines to a request, sends it, and returns the failures by the index of their line.
func (im *importer) checkEvents(
	q *gestav1.CheckEventsRequest, lines []parsedLine, include func(*parsedLine) bool,
) (map[int]string, error) {
	if im.unchecked.Load() {
		return nil, nil
	}
	size := 0
	for i := range lines {
		size += lines[i].size()
	}
	encoded, messages := make([]byte, 0, size), make([]gestav1.ProposedEvent, len(lines))
	q.Kind, q.Events = im.topic, make([]*gestav1.ProposedEvent, 0, len(lines))
	indexes := make([]int, 0, len(lines))
	for i := range lines {
		l := &lines[i]
		isValid := l.readErr == nil && l.parseErr == nil && utf8.ValidString(l.key)
		if isValid && l.state == nil && include(l) { // an event with a snapshot is not folded
			start := len(encoded)
			encoded = eventwire.AppendEvent(encoded, &l.event)
			messages[i].Key, messages[i].Event = l.key, encoded[start:]
			q.Events = append(q.Events, &messages[i])
			indexes = append(indexes, i)
		}
	}
	r, err := im.server.CheckEvents(im.ctx, q)
	switch client.CodeOf(err) {
	case client.CodeForbidden: // the caller may not read the topic
		im.unchecked.Store(true)
		return nil, nil
	case client.CodeTooLarge: // the append reports the line
		return nil, nil
	}
	im.hasStartedBuild.Store(r.GetHasStartedBuild())
	failures := map[int]string{}
	for _, f := range r.GetFailures() {
		failures[indexes[f.GetIndex()]] = f.GetMessage()
	}
	return failures, err
}
