package committed

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// This file serves the routes under /v1/import, through which package importer copies the log of a Committed server.
// Each commit starts with a record of the progress that expects its predecessor, so it is stored exactly once.

const (
	importTopic  = resource.ImportTopic
	importStream = "progress"
	typeImported = "commit.imported"
	// importOverhead is by how much a request may exceed the size of a proposal.
	importOverhead = 2 * limits.MiB
)

// ImportedEntity is an entity of Committed's log.
type ImportedEntity struct {
	TypeID  string          `json:"typeId"`
	Version int             `json:"version"`
	Key     string          `json:"key"`
	Data    json.RawMessage `json:"data,omitempty"`
	Delete  bool            `json:"delete,omitempty"`
	// Captured is set if an ingestable wrote the entity, and Reconciled for a deletion that a snapshot implied.
	Captured   bool `json:"captured,omitempty"`
	Reconciled bool `json:"reconciled,omitempty"`
	// Base64Key is set if Key has bytea parts in hex.
	Base64Key *string `json:"base64Key,omitempty"`
}

// ImportedCommit is a commit of Committed's log.
type ImportedCommit struct {
	Index    uint64           `json:"index"`
	Entities []ImportedEntity `json:"entities"`
}

// ImportProgress identifies a sequence of commits.
type ImportProgress struct {
	Commits  uint64 `json:"commits"`
	Entities uint64 `json:"entities"`
	Checksum string `json:"checksum"`
}

// With returns the progress after one more commit.
func (p ImportProgress) With(c ImportedCommit) ImportProgress {
	text, _ := json.Marshal(c) // the data has been parsed as JSON
	sum := sha256.Sum256(append(text, p.Checksum...))
	return ImportProgress{p.Commits + 1, p.Entities + uint64(len(c.Entities)), hex.EncodeToString(sum[:])}
}

// ImportBatch is the body of POST /v1/import.
type ImportBatch struct {
	// After is the progress that precedes the commits.
	After   ImportProgress   `json:"after"`
	Commits []ImportedCommit `json:"commits"`
	// WithCaptured is set if the import includes all captured changes. Release 0.5 omitted most of them.
	WithCaptured bool `json:"withCaptured,omitempty"`
}

// ImportStatus is the response of GET /v1/import.
type ImportStatus struct {
	ImportProgress
	// Obstacle explains why the server accepts no more commits. It is empty if it does.
	Obstacle string `json:"obstacle,omitempty"`
	// WithCaptured is the value that the next batch must have to continue the stored commits. It is set if there are none.
	WithCaptured bool `json:"withCaptured,omitempty"`
	// Handovers holds the handovers by the IDs of their ingestables.
	Handovers map[string]HandoverStatus `json:"handovers,omitempty"`
}

// importRecord is the data of an event in importStream.
type importRecord struct {
	ImportProgress
	// Size is the number of entities that follow the record in its commit.
	Size         uint64 `json:"size"`
	WithCaptured bool   `json:"withCaptured,omitempty"`
}

// importProgress returns the progress, and the position after the last imported entity.
func (r *request) importProgress() (importRecord, position.Position, error) {
	var record importRecord
	last, end, err := r.lastEvent(r.ctx, readAfter(importTopic, position.Position{}))
	if err == nil && last.Offset > 0 {
		err = json.Unmarshal(last.Data, &record)
	}
	end.Offset += record.Size
	return record, end, err
}

func getImportStatus(r *request) (any, error) {
	c, err := r.loadCatalog(r.ctx)
	if err != nil {
		return nil, err
	}
	return r.importStatus(c)
}

func (r *request) importStatus(c *catalog) (status ImportStatus, err error) {
	if err := r.gateway.Allow(r.caller, authz.Admin, nil); err != nil {
		return status, err
	}
	for _, typ := range c.list(document.KindType) {
		last, _, err := r.lastEvent(r.ctx, entitiesAfter(nameOf(typ.id), position.Position{}))
		if err != nil {
			return status, err
		}
		if last.Offset > 0 && last.Metadata[resource.MetadataImportIndex] == "" {
			status.Obstacle = fmt.Sprintf("type %.80s has entities that were not imported", typ.id)
		} else if users := dependents(c, typ); len(users) > 0 {
			status.Obstacle = fmt.Sprintf("it has the %s %.80s", users[0].kind, users[0].id)
		}
	}
	status.Handovers = map[string]HandoverStatus{}
	for id, h := range c.handovers {
		status.Handovers[id] = h.HandoverStatus
		if h.isFinishing() {
			status.Obstacle = fmt.Sprintf("it is taking over the ingestable %.80s", id)
		}
	}
	record, _, err := r.importProgress()
	status.ImportProgress = record.ImportProgress
	status.WithCaptured = record.WithCaptured || record.Commits == 0
	return status, err
}

// importCommits stores those commits of a batch that are not stored yet.
func importCommits(r *request) (any, error) {
	c, err := r.loadCatalog(r.ctx)
	if err != nil {
		return nil, err
	}
	status, err := r.importStatus(c)
	if err != nil {
		return nil, err
	}
	body, err := r.body(r.Settings.ProposalBytes+importOverhead, "proposal_too_large")
	if err != nil {
		return nil, err
	}
	var batch ImportBatch
	if err := json.Unmarshal(body, &batch); err != nil {
		return nil, newProblem(http.StatusBadRequest, "invalid_json", "the request body is not a batch of commits: %s", err)
	}
	progress, pending := batch.After, batch.Commits
	for len(pending) > 0 && progress.Commits < status.Commits {
		progress, pending = progress.With(pending[0]), pending[1:]
	}
	if status.Obstacle != "" || progress != status.ImportProgress {
		reason := cmp.Or(status.Obstacle, "it has imported other commits")
		return nil, newProblem(http.StatusConflict, "import_conflict", "the server cannot import the batch, because %s", reason)
	}
	span := r.newImportSpan(typesOf(c, pending))
	defer span.Close(r.ctx)
	for _, commit := range pending {
		progress = progress.With(commit)
		record := importRecord{progress, uint64(len(commit.Entities)), batch.WithCaptured}
		err := span.write(r.ctx, func() error { return r.importCommit(c, commit, record) })
		if isConcurrentChange(err) {
			return nil, errs.New(errs.Busy, "an earlier request is still importing; retry")
		}
		if err != nil {
			p := problemOf(err)
			p.Message = fmt.Sprintf("index %d: %s", commit.Index, p.Message)
			return nil, p
		}
	}
	return progress, nil
}

func (r *request) importCommit(c *catalog, commit ImportedCommit, after importRecord) error {
	record, _ := json.Marshal(after) // cannot fail for strings and numbers
	expect := expectRevision(after.Commits - 1)
	p := newProposal(event.AppendSpec{
		Topic: importTopic, Key: importStream, Expect: expect, Events: []event.Event{{Type: typeImported, Data: record}},
	})
	for i, e := range commit.Entities {
		typ := c.get(document.KindType, e.TypeID)
		if e.Version < 1 || e.Version > len(typ.versions) {
			return newProblem(http.StatusBadRequest, "type_not_found", "type %.80q has no version %d", e.TypeID, e.Version)
		}
		metadata := map[string]string{resource.MetadataImportIndex: strconv.FormatUint(commit.Index, 10)}
		if e.Captured {
			metadata[resource.MetadataEntityKey] = e.Key
			metadata[resource.MetadataGeneration] = "1"
		}
		if e.Base64Key != nil {
			metadata[resource.MetadataEntityKey] = *e.Base64Key
			metadata[resource.MetadataHexKey] = e.Key
		}
		if e.Reconciled {
			metadata[resource.MetadataReconciled] = "true"
		}
		entity := proposedEntity{TypeID: e.TypeID, Key: e.Key, Data: e.Data, Delete: e.Delete}
		if err := p.add(i, entity, typ, e.Version, metadata); err != nil {
			return err
		}
	}
	return p.write(r)
}

// importSyncable posts a syncable that has already delivered the imported commits.
func importSyncable(r *request) (any, error) {
	v, err := r.postedVersion()
	if err != nil {
		return nil, err
	}
	_, v.start, err = r.importProgress()
	if err != nil {
		return nil, err
	}
	return r.configure(r.ctx, document.KindSyncable, r.id(), v)
}

// importIngestable posts an ingestable, unless Committed's replication slot still exists and would park it.
func importIngestable(r *request) (any, error) {
	if err := r.gateway.Allow(r.caller, authz.Admin, nil); err != nil {
		return nil, err
	}
	v, err := r.postedVersion()
	if err != nil {
		return nil, err
	}
	c, err := r.loadCatalog(r.ctx)
	if err == nil {
		err = v.parse(document.KindIngestable)
	}
	if err == nil && !c.get(document.KindIngestable, r.id()).exists() {
		err = r.checkSlotDropped(v.Ingestable)
	}
	if err != nil {
		return nil, err
	}
	return r.configure(r.ctx, document.KindIngestable, r.id(), v)
}

func (r *request) checkSlotDropped(in *document.Ingestable) error {
	if in.Dialect != document.Postgres {
		return nil
	}
	conn, err := r.connect(r.ctx, &in.Database, in.Connection.Field)
	if err != nil {
		return err
	}
	defer conn.close()
	const query = "select quote_literal(slot_name) from pg_replication_slots where slot_name = $1 and slot_type = $2"
	found, err := conn.query(r.ctx, query, in.Slot, "logical")
	if err != nil {
		return errs.New(errs.Unavailable, "cannot list the replication slots: %s", err)
	}
	if len(found) > 0 {
		return newProblem(http.StatusConflict, "import_conflict",
			"Committed's replication slot still exists; stop Committed, and run: select pg_drop_replication_slot(%s)", found[0])
	}
	return nil
}
