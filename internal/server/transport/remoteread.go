package transport

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// Read starts a read of a shard on a peer that has a replica of it, and returns the replica's error if it rejects the
// read. If the connection breaks, the reader fails with Unavailable, and the read can resume on another node from the
// last batch's position. The context applies only to starting the read.
func (t *Transport) Read(ctx context.Context, to uint64, shard uint32, spec event.ReadSpec) (event.Reader, error) {
	q, err := readRequest(shard, &spec)
	if err != nil {
		return nil, err
	}
	s, err := t.openServerStream(ctx, to, Work, peerv1.Peer_Read_FullMethodName, q)
	if err != nil {
		return nil, fmt.Errorf("read shard %d: %w", shard, err)
	}
	r := &reader{call: s, t: t}
	r.start()
	return r, nil
}

// readRequest converts a ReadSpec to its wire message.
func readRequest(shard uint32, spec *event.ReadSpec) (*peerv1.ReadRequest, error) {
	q := &peerv1.ReadRequest{
		Shard: shard, Scope: peerv1.ReadScope(spec.Scope), Topic: spec.Topic, Key: spec.Key, From: spec.From.String(), Backwards: spec.Backwards,
		Follow: spec.Follow, Limit: spec.Limit, Stale: spec.Stale, TellEnd: spec.ReportEnd, Types: spec.Types, KeyPrefix: spec.KeyPrefix, Tags: spec.Tags,
		Latest: spec.Latest != nil, Commits: spec.Commits, Removals: spec.Removals, Failover: spec.Failover,
		NeededTopics: spec.Requirements.Topics, UnneededTopics: spec.Requirements.Except, AcceptedExpiry: spec.Requirements.AcceptedExpiry,
	}
	for _, item := range spec.Query {
		q.Query = append(q.Query, &peerv1.QueryItem{Types: item.Types, Tags: item.Tags})
	}
	if spec.Where != nil {
		if text, ok := spec.Where.(fmt.Stringer); ok {
			q.Where = text.String()
		}
		if q.Where == "" {
			return nil, errs.New(errs.Unsupported, "internal error: cannot forward the read to another node: its where filter has no source text").With("field", "where")
		}
	}
	return q, nil
}

// readSpec is the inverse of readRequest.
func (t *Transport) readSpec(q *peerv1.ReadRequest) (spec event.ReadSpec, err error) {
	if hasUnknown(q) || slices.ContainsFunc(q.GetQuery(), hasUnknown) {
		return spec, errs.New(errs.Unsupported, "read request has a field that this version does not support; upgrade this node")
	}
	spec = event.ReadSpec{
		Scope: event.Scope(q.GetScope()), Topic: q.GetTopic(), Key: q.GetKey(), Backwards: q.GetBackwards(), Follow: q.GetFollow(), Limit: q.GetLimit(), Stale: q.GetStale(), ReportEnd: q.GetTellEnd(),
		Types: q.GetTypes(), KeyPrefix: q.GetKeyPrefix(), Tags: q.GetTags(), Commits: q.GetCommits(), Removals: q.GetRemovals(),
		Failover:     q.GetFailover(),
		Requirements: event.ReadRequirements{Topics: q.GetNeededTopics(), Except: q.GetUnneededTopics(), AcceptedExpiry: q.GetAcceptedExpiry()},
	}
	for _, item := range q.GetQuery() {
		spec.Query = append(spec.Query, event.QueryItem{Types: item.GetTypes(), Tags: item.GetTags()})
	}
	if s := q.GetScope(); s < peerv1.ReadScope_READ_SCOPE_STREAM || s > peerv1.ReadScope_READ_SCOPE_ALL {
		return spec, errs.New(errs.Unsupported, "unsupported read scope %d; upgrade this node", s)
	}
	if spec.From, err = event.ParsePoint(q.GetFrom(), false); err != nil {
		return spec, err
	}
	if q.GetLatest() {
		if t.opts.Migrator == nil {
			return spec, errs.New(errs.Unsupported, "this node does not support schema migration; upgrade it").With("field", "latest")
		}
		if spec.Latest, err = t.opts.Migrator(); err != nil {
			return spec, err
		}
	}
	if q.GetWhere() == "" {
		return spec, nil
	}
	if t.opts.CompileFilter == nil {
		return spec, errs.New(errs.Unsupported, "this node does not support `where` filters; upgrade it").With("field", "where")
	}
	spec.Where, err = t.opts.CompileFilter(q.GetWhere())
	return spec, err
}

// hasUnknown reports whether a message has fields that this version does not know.
func hasUnknown[M proto.Message](m M) bool { return len(m.ProtoReflect().GetUnknown()) > 0 }

// Read serves a read of this node's replica.
func (s server) Read(q *peerv1.ReadRequest, stream grpc.ServerStreamingServer[peerv1.ReadResponse]) error {
	spec, err := s.t.readSpec(q)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	if spec.Follow {
		defer context.AfterFunc(s.t.draining, cancel)()
	}
	r, err := s.t.opts.Handler.Read(ctx, caller(ctx), q.GetShard(), spec)
	if err != nil {
		return err
	}
	defer r.Close()
	if err := s.t.accept(stream); err != nil {
		return err
	}
	if err := sendAll(ctx, stream, r); !errors.Is(err, context.Canceled) || s.t.draining.Err() == nil {
		return err
	}
	return s.t.errDraining()
}

// sendAll sends the batches of r to the peer until the read ends or fails.
func sendAll(ctx context.Context, stream grpc.ServerStream, r event.Reader) error {
	for {
		b, err := r.Next(ctx)
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if err := stream.SendMsg(batchFrame(&b)); err != nil {
			return err
		}
	}
}

// batchFields encodes or decodes a ReadResponse.
func batchFields(c *wire.Codec, b *event.Batch) {
	for c.Fields("frame") {
		c.List(1, &b.Events)
		positionField(c, 2, &b.Position)
		c.Flag(3, &b.Live)
		wire.Number(c, 4, &b.ResolvedOffset)
		wire.Number(c, 5, &b.Unmigrated.Events)
		c.Text(6, &b.Unmigrated.First)
		offsetsField(c, 7, &b.Commits)
		if c.Open(8, b.Start != nil) {
			positionFields(c, wire.Made(c, &b.Start))
			c.Close()
		}
	}
}

// offsetsField encodes or decodes a packed repeated fixed64 field.
func offsetsField(c *wire.Codec, number uint32, offsets *[]uint64) {
	var packed []byte
	if !c.Reading() {
		for _, offset := range *offsets {
			packed = binary.LittleEndian.AppendUint64(packed, offset)
		}
	}
	for c.Part(number, &packed); c.Reading() && len(packed) >= 8; packed = packed[8:] {
		*offsets = append(*offsets, binary.LittleEndian.Uint64(packed))
	}
}

// batchFrame encodes a batch as a ReadResponse. Each event's bytes are copied once, unchanged.
func batchFrame(b *event.Batch) rpc.Encoded {
	size := 104 + len(b.Unmigrated.First) + 8*len(b.Commits)
	for _, e := range b.Events {
		size += 1 + protowire.SizeBytes(len(e))
	}
	f := newFrame(size)
	c := wire.Write(*f)
	batchFields(&c, b)
	*f = c.Bytes()
	return encoded(f)
}

// decodeBatch decodes a ReadResponse. The events alias b.
func decodeBatch(b []byte, events [][]byte) (event.Batch, error) {
	o := peerDecodeOptions
	o.Share = true
	c, read := wire.Read(b, o), event.Batch{Events: events[:0]}
	batchFields(&c, &read)
	return read, readError(&c)
}

// reader returns the batches of a remote read. A goroutine receives one frame ahead, so that Next can return when its
// context ends and be called again.
type reader struct {
	call   *serverStream
	t      *Transport
	frames chan rpc.Received
	held   rpc.Received // the frame that the last batch aliases
	events [][]byte
	err    error // set before frames is closed
}

// start starts the goroutine that receives frames.
func (r *reader) start() {
	r.frames = make(chan rpc.Received)
	go func() {
		defer close(r.frames)
		for {
			var f rpc.Received
			if err := r.call.stream.RecvMsg(&f); err != nil {
				r.err = err
				return
			}
			select {
			case r.frames <- f:
			case <-r.call.ctx.Done():
				f.Free()
				r.err = r.call.ctx.Err()
				return
			}
		}
	}()
}

// Next waits for the next batch.
func (r *reader) Next(ctx context.Context) (event.Batch, error) {
	r.held.Free()
	select {
	case f, ok := <-r.frames:
		if !ok {
			return event.Batch{}, r.call.translateError(r.err, "read")
		}
		r.held = f
	case <-ctx.Done():
		return event.Batch{}, ctx.Err()
	}
	b, err := decodeBatch(r.held.Bytes(), r.events)
	r.events = b.Events
	return b, err
}

// Close ends the read and waits for its goroutine.
func (r *reader) Close() {
	r.call.close()
	for f := range r.frames {
		f.Free()
	}
	r.held.Free()
}
