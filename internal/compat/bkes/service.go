package bkes

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/compat/bkes/bkespb"
	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

const (
	// callTimeout bounds a call, including the write to Kafka, because clients set no deadlines.
	callTimeout = time.Minute
	// ingestTimeout is how long to wait for the ingestion of a record that the caller has already seen in Kafka.
	ingestTimeout = 500 * time.Millisecond
)

type service struct {
	bkespb.UnimplementedBkesServer
	server *Server
}

// Start appends the first record of a key.
func (s *service) Start(ctx context.Context, q *bkespb.StartRequest) (*bkespb.StartReply, error) {
	stored, failure := s.server.add(ctx, q.GetKey(), q.GetValue(), 0)
	if failure != nil {
		return &bkespb.StartReply{Reply: &bkespb.StartReply_Error{Error: failure}}, nil
	}
	return &bkespb.StartReply{Reply: &bkespb.StartReply_Success{Success: stored}}, nil
}

// Add appends a record if the key's current record count equals the request's order.
func (s *service) Add(ctx context.Context, q *bkespb.AddRequest) (*bkespb.AddReply, error) {
	var stored *bkespb.StoreSuccess
	failure := s.server.validateAdd(ctx, q)
	if failure == nil {
		stored, failure = s.server.add(ctx, q.GetKey(), q.GetValue(), uint64(q.GetOrder()))
	}
	if failure != nil {
		return &bkespb.AddReply{Reply: &bkespb.AddReply_Error{Error: failure}}, nil
	}
	return &bkespb.AddReply{Reply: &bkespb.AddReply_Success{Success: stored}}, nil
}

// Retrieve returns all records of a key.
func (s *service) Retrieve(ctx context.Context, q *bkespb.RetrieveRequest) (*bkespb.RetrieveReply, error) {
	all, err := s.server.records(ctx, q.GetKey())
	if err != nil {
		return &bkespb.RetrieveReply{Reply: &bkespb.RetrieveReply_Error{Error: errorOf(err)}}, nil
	}
	return &bkespb.RetrieveReply{Reply: &bkespb.RetrieveReply_Success{Success: &bkespb.StoredRecords{Records: all}}}, nil
}

// errorOf converts err to a BKES error.
func errorOf(err error) *bkespb.Error {
	e := errs.As(err)
	switch e.Code {
	case errs.Conflict, errs.NotFound, errs.Invalid, errs.TooLarge:
		return &bkespb.Error{Type: bkespb.Error_USER, Error: validUTF8(e.Message)}
	case errs.UnknownOutcome: // the protocol has no IDs for a safe retry
		return &bkespb.Error{Type: bkespb.Error_SERVER, Error: "Kafka did not respond in time, and the record may have been written; retrieve the key before adding it again", Cause: string(e.Code)}
	}
	return &bkespb.Error{Type: bkespb.Error_SERVER, Error: validUTF8(e.Message), Cause: string(e.Code)}
}

func validUTF8(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }

// keyOf returns the stream key for a Kafka record key.
func keyOf(key []byte) string {
	if key == nil {
		key = []byte{} // nil would mean a record without a key
	}
	return kafka.StreamKey(key, -1)
}

// validateAdd rejects an Add with order 0, because a key's first record must be written with Start.
func (d *Server) validateAdd(ctx context.Context, q *bkespb.AddRequest) *bkespb.Error {
	if q.GetOrder() > 0 {
		return nil
	}
	head, _, err := d.Gateway().Head(ctx, d.Caller(ctx), []byte(d.settings.name()), []byte(keyOf(q.GetKey())))
	if err != nil {
		return errorOf(err)
	}
	return errorOf(conflictError(q.GetKey(), 0, head.Revision, false))
}

// conflictError returns BKES's error for a key whose record count differs from the expected one.
func conflictError(key []byte, expected, actual uint64, starts bool) error {
	k := validUTF8(string(key))
	switch {
	case starts && actual == 1:
		return errs.New(errs.Conflict, "Already a verified record for this key, can't start aggregate")
	case starts:
		return errs.New(errs.Conflict, "Already %d records for this key, cant start aggregate", actual)
	case actual == 0:
		return errs.New(errs.Conflict, "No aggregate was created with key: '%s', so can't add", k)
	}
	return errs.New(errs.Conflict, "Could not add records because there are currently %d records instead of %d for key: '%s'", actual, expected, k)
}

// add appends a record if the key has exactly order records.
func (d *Server) add(ctx context.Context, key, value []byte, order uint64) (*bkespb.StoreSuccess, *bkespb.Error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	commit, err := d.commit(key, value, order)
	if err != nil {
		return nil, errorOf(err)
	}
	at, err := d.append(ctx, commit)
	if actual, conflicts := actualRevision(err); conflicts && actual < order && d.awaitRecords(ctx, key, order) {
		at, err = d.append(ctx, commit) // the records that the caller saw in Kafka have now been ingested
	}
	if actual, conflicts := actualRevision(err); conflicts {
		return nil, errorOf(conflictError(key, order, actual, order == 0))
	}
	if err != nil {
		return nil, errorOf(err)
	}
	r, err := d.record(ctx, key, at)
	if err != nil {
		return nil, errorOf(err)
	}
	return &bkespb.StoreSuccess{Partition: r.GetPartition(), Offset: r.GetOffset(), Timestamp: r.GetTimestamp()}, nil
}

// commit builds the commit for a record. Its metadata requests the record's Kafka offset and sets BKES's order header.
func (d *Server) commit(key, value []byte, order uint64) (*event.Commit, error) {
	return event.New(&event.CommitSpec{Streams: []event.AppendSpec{{
		Topic: d.settings.name(), Key: keyOf(key), Expect: event.Expect{Kind: event.Exact, Revision: order},
		Events: []event.Event{{
			Type: "KafkaRecord", Data: value, Time: time.Now().Truncate(time.Millisecond),
			Metadata: map[string]string{"kafka_offset": "", "kafka_headers": `[["order","` + strconv.FormatUint(order, 10) + `"]]`},
		}},
	}}}, d.limits, func() string { return rand.Text() })
}

// append appends a commit and returns the new revision. It retries across a change of leader, which the event's ID makes
// safe. Clients cannot do that, because their requests have no IDs.
func (d *Server) append(ctx context.Context, commit *event.Commit) (uint64, error) {
	for unknown := error(nil); ; {
		o, _, err := d.Gateway().Append(ctx, d.Caller(ctx), commit)
		switch errs.CodeOf(err) {
		case "":
			return o.Streams[0].LastRevision, nil
		case errs.Conflict: // also rules out that an earlier attempt was written
			return 0, err
		case errs.UnknownOutcome:
			unknown = err
		case errs.NoLeader:
		default:
			return 0, cmp.Or(unknown, err)
		}
		if retry.Sleep(ctx, retryInterval) != nil {
			return 0, cmp.Or(unknown, err)
		}
	}
}

// actualRevision returns the key's actual record count if err is a revision conflict.
func actualRevision(err error) (actual uint64, conflicts bool) {
	if errs.CodeOf(err) != errs.Conflict {
		return 0, false
	}
	actual, bad := strconv.ParseUint(errs.As(err).Details["actual_revision"], 10, 64)
	return actual, bad == nil
}

// awaitRecords waits up to ingestTimeout for a key to have the given number of records, and reports whether it does.
func (d *Server) awaitRecords(ctx context.Context, key []byte, records uint64) bool {
	ctx, cancel := context.WithTimeout(ctx, ingestTimeout)
	defer cancel()
	_, err := d.read(ctx, key, event.ReadSpec{From: event.Point{Kind: event.Number, Number: records}, Follow: true, Limit: 1})
	return err == nil
}

// record returns the key's record at a revision.
func (d *Server) record(ctx context.Context, key []byte, revision uint64) (*bkespb.Record, error) {
	all, err := d.read(ctx, key, event.ReadSpec{From: event.Point{Kind: event.Number, Number: revision}, Limit: 1})
	if err != nil {
		return nil, err
	}
	if len(all) == 0 {
		return nil, errs.New(errs.Internal, "record %d of key '%s' was written but could not be read back; retrieve the key before you retry", revision, key)
	}
	return all[0], nil
}

// records returns all records of a key.
func (d *Server) records(ctx context.Context, key []byte) ([]*bkespb.Record, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	all, err := d.read(ctx, key, event.ReadSpec{})
	if err == nil && len(all) == 0 || errs.CodeOf(err) == errs.NotFound {
		return nil, errs.New(errs.NotFound, "No records where found with key: '%s'", validUTF8(string(key)))
	}
	return all, err
}

func (d *Server) read(ctx context.Context, key []byte, spec event.ReadSpec) (all []*bkespb.Record, err error) {
	spec.Scope, spec.Topic, spec.Key = event.ScopeStream, []byte(d.settings.name()), []byte(keyOf(key))
	size := 0
	for e, err := range logscan.Events(ctx, d.Gateway().ReadAs(d.Caller(ctx), 0), spec) {
		if err != nil {
			return nil, err
		}
		one, err := recordOf(e.Encoded)
		if err != nil {
			return nil, err
		}
		size += len(one.GetValue()) + recordOverhead
		if size > d.settings.ReplyBytes && spec.Limit == 0 {
			return nil, replyTooLarge(key, d.settings.ReplyBytes)
		}
		all = append(all, one)
	}
	return all, nil
}

// recordOverhead is the maximum encoded size of a record in a reply, excluding its value.
const recordOverhead = 48

func replyTooLarge(key []byte, limit int) error {
	return errs.New(errs.Unavailable, "records of key '%s' exceed %d bytes, the default client message limit; raise the client's limit and the server's --reply-bytes", validUTF8(string(key)), limit)
}

// recordOf converts an event to a BKES record. An unknown partition or offset is -1.
func recordOf(recorded []byte) (*bkespb.Record, error) {
	var e eventwire.Recorded
	if err := eventwire.DecodeRecorded(recorded, &e); err != nil {
		return nil, fmt.Errorf("cannot decode event: %w", err)
	}
	at := e.Time
	if at.IsZero() {
		at = e.RecordedTime
	}
	return &bkespb.Record{
		Value: e.Data, Partition: int32(number(e.Metadata["kafka_partition"], 32)), Offset: number(e.Metadata["kafka_offset"], 64), Timestamp: at.UnixMilli(),
	}, nil
}

func number(text string, bits int) int64 {
	n, err := strconv.ParseInt(text, 10, bits)
	if err != nil {
		return -1
	}
	return n
}
