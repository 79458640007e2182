package replica

import (
	"bytes"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
)

// logReporter exchanges the log reports that the voting restriction needs (see the package comment). While this replica
// may have lost entries, it asks the other voters where their logs end. It also answers such requests from peers.
type logReporter struct {
	id          uint64 // this replica's ID
	nonce       []byte // random value that is generated when the replica is opened
	state       *raftState
	store       *storage
	log         *logView
	control     *controlQueue
	restriction *restriction // receives the peers' reports

	queries []logQuery // requests that await a response; see answerLogQueries
}

// Log requests and reports are pre-vote messages that never reach Raft. Their context is one of these prefixes followed
// by the requester's nonce, so that a report sent before the requester was opened is ignored.
var logRequestPrefix, logResponsePrefix = []byte("log?"), []byte("log!")

// logQueryTicks is the number of ticks before a log request is repeated.
const logQueryTicks = 5

// queryLogs sends a log request to each voter that has not reported since this replica was opened.
func (p *logReporter) queryLogs() {
	if p.restriction.lifted(p.log.end()) || p.restriction.logTicks > 0 {
		p.restriction.logTicks--
		return
	}
	p.restriction.logTicks = logQueryTicks
	for _, v := range p.restriction.unreported() {
		p.control.outbox = append(p.control.outbox, p.logMessage(v, logRequestPrefix, p.nonce, logEnd{}))
	}
}

// handleLogQuery handles log requests and reports, and reports whether m was one. Non-voters respond too, because the
// requester may be waiting for a replica that has not learned of its promotion yet.
func (p *logReporter) handleLogQuery(m *pb.Message) (taken bool) {
	if m.GetType() != pb.MsgPreVote {
		return false
	}
	if nonce, ok := bytes.CutPrefix(m.GetContext(), logRequestPrefix); ok {
		if p.restriction.withholdsLogReport(p.log.end()) {
			return true
		}
		p.addLogQuery(m.GetFrom(), nonce)
		p.control.outbox = append(p.control.outbox, p.answerLogQueries()...)
		return true
	}
	nonce, ok := bytes.CutPrefix(m.GetContext(), logResponsePrefix)
	if ok && bytes.Equal(nonce, p.nonce) {
		p.restriction.recordReport(m)
	}
	return ok
}

// logQuery is a pending request from a restricted replica. upTo is the last local index, durable or not, when it
// arrived.
type logQuery struct {
	from  uint64
	nonce []byte
	upTo  uint64
}

// addLogQuery records a request. A repeated request keeps the original upTo; otherwise a steady stream of entries could
// delay the response forever.
func (p *logReporter) addLogQuery(from uint64, nonce []byte) {
	p.queries = slices.DeleteFunc(p.queries, func(q logQuery) bool { return q.from == from && !bytes.Equal(q.nonce, nonce) })
	if !slices.ContainsFunc(p.queries, func(q logQuery) bool { return q.from == from }) {
		p.queries = append(p.queries, logQuery{from, bytes.Clone(nonce), p.log.last})
	}
}

// answerLogQueries responds to the requests whose entries have become durable. A leader sends entries concurrently with
// its own write, so an entry that the requester stored, acknowledged and lost may not be durable here yet, and will be
// committed once it is. Waiting ensures that the leader's report includes it.
func (p *logReporter) answerLogQueries() (out []*pb.Message) {
	p.queries = slices.DeleteFunc(p.queries, func(q logQuery) bool {
		if p.store.last < min(q.upTo, p.log.last) {
			return false
		}
		if term, err := p.store.Term(p.store.last); err == nil {
			out = append(out, p.logMessage(q.from, logResponsePrefix, q.nonce, logEnd{term, p.store.last}))
		}
		return true
	})
	return out
}

// logMessage returns a log request or report, depending on prefix. end is the reported log end, or zero in a request.
func (p *logReporter) logMessage(to uint64, prefix, nonce []byte, end logEnd) *pb.Message {
	return &pb.Message{
		Type: pb.MsgPreVote.Enum(), To: new(to), From: new(p.id), Term: new(p.state.term + 1), LogTerm: new(end.term), Index: new(end.index), Commit: new(min(p.state.commit, end.index)), Context: slices.Concat(prefix, nonce),
	}
}
