package importer

import (
	"context"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"net/http"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/compat/committed"
)

const (
	// maxCommitEntities leaves room for the progress record within the default of limits.commit_events.
	maxCommitEntities = 4095
	// A batch is written one commit at a time, within the timeout of one request.
	maxBatchCommits = 200
	maxBatchBytes   = 256 << 10
	// entityBytes is about the size of an encoded entity without its strings.
	entityBytes = 100

	emptyTarget = "start Gesta with an empty data directory"
)

var errDiverged = errs.New(errs.Conflict, "the commits in Gesta differ from those read from Committed, because the server, "+
	"its ingestables or --exclude have changed, or the log was read again after a scrub; %s", emptyTarget)

// loader writes commits to Gesta. It must receive them from the start of the log.
type loader struct {
	to Server
	// stored is what Gesta had when the run began, and added what the loader has received.
	stored, added committed.ImportProgress
	batch         committed.ImportBatch
	batchBytes    int
	// split lists the indexes of the commits that have too many entities.
	split []uint64
}

func (s Server) importStatus(ctx context.Context) (status committed.ImportStatus, err error) {
	err = s.get(ctx, "/v1/import", &status)
	if errs.CodeOf(err) == errs.NotFound {
		err = withRemedy(err, "--to must be the URL of `gesta as committed`, in this release or a later one")
	}
	return status, err
}

func (l *loader) add(ctx context.Context, c committed.ImportedCommit) error {
	if len(c.Entities) > maxCommitEntities {
		l.split = append(l.split, c.Index)
	}
	for entities := range slices.Chunk(c.Entities, maxCommitEntities) {
		if err := l.addPart(ctx, committed.ImportedCommit{Index: c.Index, Entities: entities}); err != nil {
			return err
		}
	}
	return nil
}

func (l *loader) addPart(ctx context.Context, c committed.ImportedCommit) error {
	before := l.added
	l.added = before.With(c)
	switch {
	case before.Commits < l.stored.Commits:
		return nil
	case before.Commits == l.stored.Commits && before != l.stored:
		return errDiverged
	}
	size := 0
	for _, e := range c.Entities {
		size += entityBytes + len(e.TypeID) + len(e.Key) + len(e.Data)
	}
	if len(l.batch.Commits) == maxBatchCommits || l.batchBytes+size > maxBatchBytes {
		if err := l.flush(ctx); err != nil {
			return err
		}
	}
	if len(l.batch.Commits) == 0 {
		l.batch.After = before
	}
	l.batch.Commits = append(l.batch.Commits, c)
	l.batchBytes += size
	return nil
}

// keepNotation encodes a json.RawMessage without adding escapes. A json.Encoder would always escape U+2028.
var keepNotation = jsonv2.JoinOptions(json.DefaultOptionsV1(), jsontext.EscapeForHTML(false), jsontext.EscapeForJS(false))

func (l *loader) flush(ctx context.Context) error {
	if len(l.batch.Commits) == 0 {
		return nil
	}
	body, err := jsonv2.Marshal(l.batch, keepNotation)
	if err != nil {
		return err
	}
	first := l.batch.Commits[0].Index
	l.batch.Commits, l.batchBytes = nil, 0
	err = l.to.call(ctx, http.MethodPost, "/v1/import", mimeJSON, body, nil)
	switch errs.CodeOf(err) {
	case errs.Invalid:
		return withRemedy(err, "if the type's file is wrong, correct it and %s; otherwise, pass --exclude INDEX", emptyTarget)
	case errs.TooLarge:
		return withRemedy(err, "the request starts at index %d; raise that limit or COMMITTED_MAX_PROPOSAL_BYTES in Gesta, "+
			"or pass --exclude INDEX", first)
	}
	return err
}

// verify writes the remaining commits, and checks that Gesta has exactly those that the loader has received.
func (l *loader) verify(ctx context.Context) error {
	if err := l.flush(ctx); err != nil {
		return err
	}
	status, err := l.to.importStatus(ctx)
	if err == nil && status.ImportProgress != l.added {
		return errDiverged
	}
	return err
}
