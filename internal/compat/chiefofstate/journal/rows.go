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

// Row is an event of the journal, with the state after it.
type Row struct {
	Ordering int64 // its place in the journal
	Entity   string
	Revision uint64
	First    bool // no event of the entity before it is kept
	Tag      int  // under which read sides got it; -1: not known
	*cospb.EventWrapper
	// Fault is why the event cannot be read; then there is none.
	Fault error
}

// Size is about how many bytes it takes.
func (r *Row) Size() int { return proto.Size(r.EventWrapper) }

// askRows reads the tag of an event as it was stored: that number depends on the COS_NUM_SHARDS of its time.
const askRows = `SELECT ordering, persistence_id, sequence_number, coalesce(write_timestamp, 0),
	event_ser_id, event_ser_manifest, event_payload, %s, NOT coalesce(sequence_number > 1 AND (SELECT NOT b.deleted
		FROM %s b WHERE b.persistence_id = j.persistence_id AND b.sequence_number = j.sequence_number - 1), false)
	FROM %[2]s j WHERE ordering > $1 AND persistence_id <> ALL ($2) AND %[3]s ORDER BY ordering`

// Rows gives the events behind a place, in the journal's order, but for those of some entities. An error of take
// ends it.
func (j *Journal) Rows(ctx context.Context, behind int64, without []string, take func(*Row) error) error {
	tag := "NULL"
	if j.tables["event_tag"] {
		tag = "(SELECT min(t.tag) FROM " + j.table("event_tag") + " t WHERE t.event_id = j.ordering)"
	}
	rows, err := j.tx.Query(ctx, fmt.Sprintf(askRows, tag, j.table("event_journal"), j.kept()), behind, texts(without))
	if err != nil {
		return reading(err)
	}
	defer rows.Close()
	for rows.Next() {
		r, err := readRow(rows)
		if err != nil {
			return reading(err)
		}
		if err := take(r); err != nil {
			return err
		}
	}
	return reading(rows.Err())
}

// texts is a list that is never NULL.
func texts(all []string) []string { return append([]string{}, all...) }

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
		r.Fault = fmt.Errorf("manifest %q with serializer %d is not a Chief of State event", name, kind)
		return &r, nil
	}
	r.EventWrapper = &cospb.EventWrapper{}
	if err := proto.Unmarshal(payload, r.EventWrapper); err != nil {
		r.Fault = errors.New("payload is corrupt")
		return &r, nil
	}
	r.complete(time.UnixMilli(written))
	return &r, nil
}

// tagOf reads a tag. Java's remainder may have a sign, which no read side's worker has.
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

// complete gives an event's meta what the row knows and old releases may have left out.
func (r *Row) complete(written time.Time) {
	if r.Meta == nil {
		r.Meta = &cospb.MetaData{}
	}
	r.Meta.EntityId, r.Meta.RevisionNumber = r.Entity, uint32(r.Revision)
	if r.Meta.GetRevisionDate().CheckValid() != nil {
		r.Meta.RevisionDate = timestamppb.New(written)
	}
}

// longestName is the longest entity id that stands in the ids of its events: those may have 256 bytes.
const longestName = 200

// EventID names an event. It is the same with every import.
func EventID(entity string, revision uint64) string {
	if len(entity) > longestName {
		hash := sha256.Sum256([]byte(entity))
		entity = hex.EncodeToString(hash[:])
	}
	return entity + "/" + strconv.FormatUint(revision, 10)
}
