package journal

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
)

const (
	serializer = 5001
	eventName  = "chief_of_state.v1.EventWrapper"
)

// Row is a journal event with its resulting state.
type Row struct {
	Ordering int64 // position in the journal
	Entity   string
	Revision uint64
	First    bool // the entity's first retained event
	Tag      int  // tag under which the event was stored; -1 if unknown
	*cospb.EventWrapper
	// DecodeErr is set if the event cannot be decoded. EventWrapper must not be used in that case.
	DecodeErr error
}

// Size returns the approximate size of r in bytes.
func (r *Row) Size() int { return proto.Size(r.EventWrapper) }

// rowsQuery reads each event with its stored tag, which depends on COS_NUM_SHARDS at the time it was written.
const rowsQuery = `SELECT ordering, persistence_id, sequence_number, coalesce(write_timestamp, 0),
	event_ser_id, event_ser_manifest, event_payload, %s, NOT coalesce(sequence_number > 1 AND (SELECT NOT b.deleted
		FROM %s b WHERE b.persistence_id = j.persistence_id AND b.sequence_number = j.sequence_number - 1), false)
	FROM %[2]s j WHERE ordering > $1 AND persistence_id <> ALL ($2) AND %[3]s ORDER BY ordering`

// Rows calls visit for each event after the given ordering, in journal order, except for the excluded entities. It
// stops at the first error.
func (j *Journal) Rows(ctx context.Context, after int64, excluded []string, visit func(*Row) error) error {
	tag := "NULL"
	if j.tables["event_tag"] {
		tag = "(SELECT min(t.tag) FROM " + j.table("event_tag") + " t WHERE t.event_id = j.ordering)"
	}
	rows, err := j.tx.Query(ctx, fmt.Sprintf(rowsQuery, tag, j.table("event_journal"), j.importFilter()), after, nonNil(excluded))
	if err != nil {
		return dbError(err)
	}
	defer rows.Close()
	for rows.Next() {
		r, err := readRow(rows)
		if err != nil {
			return dbError(err)
		}
		if err := visit(r); err != nil {
			return err
		}
	}
	return dbError(rows.Err())
}

// nonNil returns a copy of all that is never encoded as SQL NULL.
func nonNil(all []string) []string { return append([]string{}, all...) }

func readRow(rows pgx.Rows) (*Row, error) {
	var (
		r        Row
		written  int64
		revision int64
		kind     int32
		name     string
		payload  []byte
		tag      *string
	)
	if err := rows.Scan(&r.Ordering, &r.Entity, &revision, &written, &kind, &name, &payload, &tag,
		&r.First); err != nil {
		return nil, err
	}
	r.Revision, r.Tag = uint64(revision), tagOf(tag)
	if kind != serializer || name != eventName {
		r.DecodeErr = fmt.Errorf("manifest %q with serializer %d is not a Chief of State event", name, kind)
		return &r, nil
	}
	r.EventWrapper = &cospb.EventWrapper{}
	if err := proto.Unmarshal(payload, r.EventWrapper); err != nil {
		r.DecodeErr = errors.New("payload is corrupt")
		return &r, nil
	}
	r.fillMeta(time.UnixMilli(written))
	return &r, nil
}

// tagOf parses a tag, returning -1 if it is missing or invalid. Java's remainder can be negative, but read side workers
// use only non-negative tags, so the sign is dropped.
func tagOf(text *string) int {
	if text == nil {
		return -1
	}
	n, err := strconv.Atoi(*text)
	if err != nil {
		return -1
	}
	return max(n, -n)
}

// fillMeta fills in metadata that old releases may have omitted, using the row's columns.
func (r *Row) fillMeta(written time.Time) {
	if r.Meta == nil {
		r.Meta = &cospb.MetaData{}
	}
	r.Meta.EntityId, r.Meta.RevisionNumber = r.Entity, uint32(r.Revision)
	if r.Meta.GetRevisionDate().CheckValid() != nil {
		r.Meta.RevisionDate = timestamppb.New(written)
	}
}

// maxEntityIDLen is the longest entity ID embedded verbatim in an event ID, which is limited to 256 bytes.
const maxEntityIDLen = 200

// EventID returns a deterministic event ID, which is the same in every import.
func EventID(entity string, revision uint64) string {
	if len(entity) > maxEntityIDLen {
		hash := sha256.Sum256([]byte(entity))
		entity = hex.EncodeToString(hash[:])
	}
	return entity + "/" + strconv.FormatUint(revision, 10)
}
