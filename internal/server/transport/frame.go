package transport

import (
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// envelope is a queued Raft message.
type envelope struct {
	group uint32
	m     *raftpb.Message
	size  int
}

// sizeOf cheaply estimates the size of a message in memory and on the wire.
func sizeOf(m *raftpb.Message) int {
	n := 96 + len(m.GetContext())
	for _, e := range m.GetEntries() {
		n += 32 + len(e.GetData())
	}
	if s := m.GetSnapshot(); s != nil {
		n += 256 + len(s.GetData())
	}
	return n
}

// The following functions each append one part of an ExchangeRequest.

// appendClass appends the class field (number 1) of an ExchangeRequest. Its enum value is class+1, because 0 means
// unspecified.
func appendClass(dst []byte, class Class) []byte { return append(dst, 1<<3, byte(class)+1) }

// appendEnvelope appends a message for a group.
func appendEnvelope(dst []byte, e envelope) (_ []byte, err error) {
	c, size := wire.Write(dst), proto.Size(e.m)
	c.OpenAbout(2, size)
	wire.Number(&c, 1, &e.group)
	c.Encoded(2, size, func(dst []byte) []byte {
		dst, err = proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(dst, e.m)
		return dst
	})
	c.Close()
	return c.Bytes(), err
}

// appendPing appends a ping with a sequence number, which the peer echoes in its pong.
func appendPing(dst []byte, number uint64) []byte {
	c := wire.Write(dst)
	c.Open(3, true)
	wire.Number(&c, 1, &number)
	c.Close()
	return c.Bytes()
}

// appendHealth appends this node's health report.
func appendHealth(dst, payload []byte) []byte {
	c := wire.Write(dst)
	c.Open(4, true)
	c.Data(1, &payload)
	c.Close()
	return c.Bytes()
}

// pongFields encodes or decodes an ExchangeResponse.
func pongFields(c *wire.Codec, number, unixNanos *uint64) (found bool) {
	for c.Fields("frame") {
		if !c.Open(1, true) {
			continue
		}
		found = true
		for c.Fields("pong") {
			wire.Number(c, 1, number)
			c.Fixed(2, unixNanos)
		}
		c.Close()
	}
	return found
}

// pongFrame encodes the response to the ping with this number. unixNanos is this node's current time.
func pongFrame(number uint64, unixNanos int64) rpc.Encoded {
	b, at := newFrame(32), uint64(unixNanos)
	c := wire.Write(*b)
	pongFields(&c, &number, &at)
	*b = c.Bytes()
	return encoded(b)
}

// decodePong decodes an ExchangeResponse. The result ok is false if it contains no pong.
func decodePong(b []byte) (number uint64, unixNanos int64, ok bool, err error) {
	var at uint64
	c := wire.Read(b, peerDecodeOptions)
	ok = pongFields(&c, &number, &at)
	return number, int64(at), ok, readError(&c)
}

// exchangeFrame is a decoded ExchangeRequest. It does not alias the received buffer.
type exchangeFrame struct {
	class    Class  // set only in the first frame of a stream
	ping     uint64 // sequence number of the ping, if pinged is set
	pinged   bool
	health   []byte // nil if the frame has no health report
	groups   []groupMessages
	messages int // total number of messages in groups
}

// groupMessages holds a frame's messages for one group, in order.
type groupMessages struct {
	group uint32
	ms    []*raftpb.Message
}

// malformed returns the error for undecodable data from a peer. what is a noun phrase, such as "a file chunk".
func malformed(what string) error {
	return errs.New(errs.Invalid, "cannot decode %s from a peer; check that all nodes run the same or consecutive releases", what)
}

// decodeExchange decodes an ExchangeRequest. It skips unknown fields, because everything that the receiver must
// understand is inside the Raft messages.
func decodeExchange(b []byte) (x exchangeFrame, err error) {
	c := wire.Read(b, peerDecodeOptions)
	for c.Fields("frame") {
		class, hasClass := uint64(0), false
		if wire.Optional(&c, 1, &class, &hasClass); hasClass {
			if class == 0 || class > uint64(Log)+1 {
				return x, malformed("a message class")
			}
			x.class = Class(class - 1)
		}
		for c.Open(2, false) {
			x.envelope(&c)
			c.Close()
		}
		if c.Open(3, false) {
			x.pinged = true
			for c.Fields("ping") {
				wire.Number(&c, 1, &x.ping)
			}
			c.Close()
		}
		if c.Open(4, false) {
			x.health = []byte{}
			for c.Fields("health") {
				c.Data(1, &x.health)
			}
			c.Close()
		}
	}
	return x, readError(&c)
}

// envelope decodes one Raft message with its group number and adds it to x.
func (x *exchangeFrame) envelope(c *wire.Codec) {
	var group uint32
	var message []byte
	for c.Fields("envelope") {
		uint32Field(c, 1, &group)
		c.Part(2, &message)
	}
	if c.Err() != nil {
		return
	}
	m := new(raftpb.Message)
	if message == nil || proto.Unmarshal(message, m) != nil {
		c.Fail(malformed("a Raft message"))
		return
	}
	x.add(group, m)
}

// add appends a message to those of its group. Order across groups does not matter.
func (x *exchangeFrame) add(group uint32, m *raftpb.Message) {
	x.messages++
	for i := len(x.groups) - 1; i >= 0; i-- {
		if x.groups[i].group == group {
			x.groups[i].ms = append(x.groups[i].ms, m)
			return
		}
	}
	x.groups = append(x.groups, groupMessages{group, []*raftpb.Message{m}})
}

// isPeerMessage reports whether m has a type that replicas send to each other, as opposed to a local message.
func isPeerMessage(m *raftpb.Message) bool {
	switch m.GetType() {
	case raftpb.MsgApp, raftpb.MsgAppResp, raftpb.MsgVote, raftpb.MsgVoteResp, raftpb.MsgSnap, raftpb.MsgHeartbeat, raftpb.MsgHeartbeatResp,
		raftpb.MsgTransferLeader, raftpb.MsgTimeoutNow, raftpb.MsgReadIndex, raftpb.MsgReadIndexResp, raftpb.MsgPreVote, raftpb.MsgPreVoteResp:
		return true
	}
	return false
}

// classOf returns the traffic class of a message. Every MsgApp uses the log class, even one without entries: if it
// overtook an earlier one, the follower would reject it and the leader would start probing.
func classOf(m *raftpb.Message) Class {
	if t := m.GetType(); t == raftpb.MsgApp || t == raftpb.MsgSnap {
		return Log
	}
	return Control
}

// frameLimits derives the size limits of Raft messages and frames from the node's configured limits.
type frameLimits struct {
	// maxShardMessage is the size limit of one Raft message of a shard's group.
	maxShardMessage int
}

// metaGroup is the number of the meta group, whose entire snapshot is sent in one message.
const metaGroup = 0

// maxMessageSize returns the size limit of one Raft message of a group.
func (f frameLimits) maxMessageSize(group uint32) int {
	if group == metaGroup {
		return max(f.maxShardMessage, limits.GroupBytes)
	}
	return f.maxShardMessage
}

// maxFrameSize returns the size limit of a received frame. It leaves room for peers with slightly larger limits.
func (f frameLimits) maxFrameSize() int {
	return max(2*f.maxShardMessage, f.maxMessageSize(metaGroup)) + frameBytes
}
