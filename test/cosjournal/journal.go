// Package cosjournal creates Chief of State journals in PostgreSQL for tests. It reproduces the tables, the payloads
// and the irregularities of a long-running deployment. It writes only to the given schema and is independent of the
// importer.
package cosjournal

import (
	"context"
	"fmt"
	"strings"
	"time"
	"unicode/utf16"

	"github.com/jackc/pgx/v5"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
)

const (
	// LatestVersion is the latest schema version since release 0.8.1. It supports paused read sides.
	LatestVersion = 6
	// serializer is the serializer ID of Chief of State's payloads.
	serializer = 5001
)

// Journal builds a test journal.
type Journal struct {
	// Shards is COS_NUM_SHARDS; it may be changed between events.
	Shards int
	// Now is the simulated clock. Each event advances it.
	Now time.Time

	db     *pgx.Conn
	schema string
	states map[string]*cospb.EventWrapper // the latest event of each entity
}

// tables is the DDL that Chief of State runs on first start; %s is the schema.
const tables = `
CREATE SCHEMA IF NOT EXISTS %[1]s;
CREATE TABLE %[1]s.event_journal (
	ordering BIGSERIAL, persistence_id VARCHAR(255) NOT NULL, sequence_number BIGINT NOT NULL,
	deleted BOOLEAN DEFAULT FALSE NOT NULL, writer VARCHAR(255) NOT NULL, write_timestamp BIGINT, adapter_manifest VARCHAR(255),
	event_ser_id INTEGER NOT NULL, event_ser_manifest VARCHAR(255) NOT NULL, event_payload BYTEA NOT NULL,
	meta_ser_id INTEGER, meta_ser_manifest VARCHAR(255), meta_payload BYTEA,
	PRIMARY KEY (persistence_id, sequence_number));
CREATE UNIQUE INDEX event_journal_ordering_idx ON %[1]s.event_journal (ordering);
CREATE TABLE %[1]s.event_tag (
	event_id BIGINT, tag VARCHAR(256), PRIMARY KEY (event_id, tag),
	CONSTRAINT fk_event_journal FOREIGN KEY (event_id) REFERENCES %[1]s.event_journal (ordering) ON DELETE CASCADE);
CREATE TABLE %[1]s.state_snapshot (
	persistence_id VARCHAR(255) NOT NULL, sequence_number BIGINT NOT NULL, created BIGINT NOT NULL,
	snapshot_ser_id INTEGER NOT NULL, snapshot_ser_manifest VARCHAR(255) NOT NULL, snapshot_payload BYTEA NOT NULL,
	meta_ser_id INTEGER, meta_ser_manifest VARCHAR(255), meta_payload BYTEA,
	PRIMARY KEY (persistence_id, sequence_number));
CREATE TABLE %[1]s.read_side_offsets (
	projection_name VARCHAR(255) NOT NULL, projection_key VARCHAR(255) NOT NULL, current_offset VARCHAR(255) NOT NULL,
	manifest VARCHAR(4) NOT NULL, mergeable BOOLEAN NOT NULL, last_updated BIGINT NOT NULL,
	PRIMARY KEY (projection_name, projection_key));
CREATE TABLE %[1]s.cos_migrations (version_number INTEGER PRIMARY KEY, upgraded_at BIGINT, is_snapshot BOOLEAN);`

const readSides = `CREATE TABLE %[1]s.read_sides (
	projection_name VARCHAR(255) NOT NULL, projection_key VARCHAR(255) NOT NULL, paused BOOLEAN NOT NULL,
	last_updated BIGINT NOT NULL, PRIMARY KEY (projection_name, projection_key));`

// New creates the tables of the given version. schema must be an SQL identifier, quoted if necessary.
func New(ctx context.Context, db *pgx.Conn, schema string, version int) (*Journal, error) {
	j := &Journal{Shards: 9, Now: time.Date(2023, 5, 1, 8, 0, 0, 123456789, time.UTC), db: db, schema: schema,
		states: map[string]*cospb.EventWrapper{}}
	text := tables
	if version >= LatestVersion {
		text += readSides
	}
	if err := j.SQL(ctx, strings.ReplaceAll(text, "%[1]s", schema)); err != nil {
		return nil, err
	}
	for v := 1; v <= version; v++ {
		if err := j.SQL(ctx, fmt.Sprintf("INSERT INTO %s.cos_migrations VALUES (%d, %d, %t)", schema, v,
			j.Now.UnixMilli(), v == 1)); err != nil {
			return nil, err
		}
	}
	return j, nil
}

// SQL executes arbitrary statements.
func (j *Journal) SQL(ctx context.Context, text string) error {
	_, err := j.db.Exec(ctx, text, pgx.QueryExecModeSimpleProtocol)
	return err
}

// Write stores an event and its resulting state, as an accepted command would.
func (j *Journal) Write(ctx context.Context, entity string, event, state *anypb.Any, headers ...*cospb.Header) error {
	return j.WriteAll(ctx, []Entry{{entity, event, state, headers}})
}

// Entry is an event to store.
type Entry struct {
	Entity       string
	Event, State *anypb.Any
	Headers      []*cospb.Header
}

// insert stores events in order, each with its tag.
const insert = `WITH given AS (SELECT * FROM unnest($1::text[], $2::bigint[], $3::bigint[], $4::bytea[], $5::text[])
		WITH ORDINALITY AS e (id, revision, written, payload, tag, place)),
	stored AS (INSERT INTO %[1]s.event_journal (persistence_id, sequence_number, writer, write_timestamp, adapter_manifest,
			event_ser_id, event_ser_manifest, event_payload)
		SELECT id, revision, 'writer', written, '', 5001, 'chief_of_state.v1.EventWrapper', payload FROM given ORDER BY place
		RETURNING ordering, persistence_id, sequence_number)
	INSERT INTO %[1]s.event_tag SELECT ordering, tag FROM stored JOIN given ON id = persistence_id AND revision = sequence_number`

// WriteAll stores events in order with a single statement.
func (j *Journal) WriteAll(ctx context.Context, entries []Entry) error {
	var (
		ids, tags          []string
		revisions, written []int64
		payloads           [][]byte
	)
	for _, e := range entries {
		j.Now = j.Now.Add(7 * time.Millisecond)
		revision := j.states[e.Entity].GetMeta().GetRevisionNumber() + 1
		w := &cospb.EventWrapper{Event: e.Event, ResultingState: e.State, Meta: &cospb.MetaData{
			EntityId: e.Entity, RevisionNumber: revision, RevisionDate: timestamppb.New(j.Now), Headers: e.Headers,
		}}
		payload, err := proto.Marshal(w)
		if err != nil {
			return err
		}
		ids, tags = append(ids, e.Entity), append(tags, fmt.Sprint(Tag(e.Entity, j.Shards)))
		revisions, written = append(revisions, int64(revision)), append(written, j.Now.UnixMilli())
		payloads = append(payloads, payload)
		j.states[e.Entity] = w
	}
	_, err := j.db.Exec(ctx, fmt.Sprintf(insert, j.schema), ids, revisions, written, payloads, tags)
	return err
}

// Snapshot stores an entity's latest state as a snapshot.
func (j *Journal) Snapshot(ctx context.Context, entity string) error {
	w := j.states[entity]
	payload, err := proto.Marshal(&cospb.StateWrapper{State: w.GetResultingState(), Meta: w.GetMeta()})
	if err != nil {
		return err
	}
	_, err = j.db.Exec(ctx, fmt.Sprintf("INSERT INTO %s.state_snapshot VALUES ($1, $2, $3, $4, "+
		"'chief_of_state.v1.StateWrapper', $5)", j.schema),
		entity, int64(w.GetMeta().GetRevisionNumber()), j.Now.UnixMilli(), serializer, payload)
	return err
}

// Compact simulates compaction: it deletes the events before revision and marks the event at revision as deleted.
func (j *Journal) Compact(ctx context.Context, entity string, revision int) error {
	_, err := j.db.Exec(ctx, fmt.Sprintf("DELETE FROM %s.event_journal WHERE persistence_id = $1 AND "+
		"sequence_number < $2", j.schema), entity, revision)
	if err == nil {
		_, err = j.db.Exec(ctx, fmt.Sprintf("UPDATE %s.event_journal SET deleted = TRUE WHERE persistence_id = $1 "+
			"AND sequence_number = $2", j.schema), entity, revision)
	}
	return err
}

// Skip leaves a gap in the ordering sequence, as a failed write would.
func (j *Journal) Skip(ctx context.Context, places int) error {
	return j.SQL(ctx, fmt.Sprintf("SELECT nextval('%s.event_journal_ordering_seq') FROM generate_series(1, %d)",
		j.schema, places))
}

// SetOffset records a read side's offset for a tag.
func (j *Journal) SetOffset(ctx context.Context, readSide string, tag int, ordering int64) error {
	_, err := j.db.Exec(ctx, fmt.Sprintf("INSERT INTO %s.read_side_offsets VALUES ($1, $2, $3, 'SEQ', FALSE, $4)",
		j.schema),
		readSide, fmt.Sprint(tag), fmt.Sprint(ordering), j.Now.UnixMilli())
	return err
}

// Pause records whether a tag of a read side is paused.
func (j *Journal) Pause(ctx context.Context, readSide string, tag int, paused bool) error {
	_, err := j.db.Exec(ctx, fmt.Sprintf("INSERT INTO %s.read_sides VALUES ($1, $2, $3, $4)", j.schema), readSide,
		fmt.Sprint(tag), paused, j.Now.UnixMilli())
	return err
}

// Tag returns an entity's tag: the absolute value of Java's String.hashCode, modulo shards.
func Tag(entity string, shards int) int {
	hash := int32(0)
	for _, unit := range utf16.Encode([]rune(entity)) {
		hash = 31*hash + int32(unit)
	}
	if hash < 0 {
		hash = -hash // MinInt32 stays negative, as in Java
	}
	return int(hash) % shards
}
