package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/health"
)

// This file passes the outcomes of requests to the health registry, which reports sustained failures. It decides which
// failures are the caller's fault.

// minRequestTimeout is how long a caller must wait before a timeout counts as the cluster's failure.
const minRequestTimeout = 500 * time.Millisecond

const failedCommands = "failed commands"

// isClusterFault reports whether a valid, authorized request can fail with e although its caller behaves correctly.
func isClusterFault(e *errs.Error) bool {
	switch e.Code {
	case errs.Unavailable, errs.UnknownOutcome, errs.NoLeader, errs.NoSpace, errs.Corrupt, errs.Internal:
		return true
	case errs.Busy:
		return e.Details["field"] == "" // otherwise, the request has an expensive condition
	}
	return false
}

// isEntityFault is like isClusterFault for a request that has reached an entity. It has been validated by then, so the
// additional codes describe the entity's history or the handler's result.
func isEntityFault(e *errs.Error) bool {
	return isClusterFault(e) || e.Code == errs.Trimmed || e.Code == errs.TooLarge || e.Code == errs.Unsupported
}

// endedEarly reports whether a short deadline or an early cancellation can explain a failure.
func endedEarly(err error, elapsed time.Duration) bool {
	if err == nil || elapsed >= minRequestTimeout {
		return false
	}
	e := errs.As(err)
	mayBeTimeout := e.Code == errs.Unavailable || e.Code == errs.UnknownOutcome || e.Code == errs.Busy
	return mayBeTimeout && e.Details["reason"] == "" && e.Details["limit"] == ""
}

// requestOperation returns the operation of one type of request on this node.
func (n *Node) requestOperation(request gateway.Request, failures string) health.Operation {
	return health.Operation{Code: health.RequestsFailing, Subject: n.ID() + "/" + string(request), Failures: failures}
}

// recordRequest records the outcome of a request that involves no handler.
func (n *Node) recordRequest(op health.Operation, err error) {
	if err == nil {
		n.health.Succeeded(op)
	} else if e := errs.As(err); isClusterFault(e) {
		n.health.Failed(op, 1, describeFailure(e))
	}
}

// recordEntityRequest records the outcome of a command or a state query.
func (n *Node) recordEntityRequest(kind, failures string, err error, isFault func(*errs.Error) bool) {
	op := health.Operation{Code: health.CommandsFailing, Subject: kind, Failures: failures}
	if err == nil {
		n.health.Succeeded(op)
		return
	}
	e := errs.As(err)
	if other := e.Details["kind"]; other != "" && other != kind { // another command of the transaction has failed
		return
	}
	if isFault(e) && n.gateway.HasTopic([]byte(kind)) { // a kind without a topic has never had a handler
		op.Subject = strings.Clone(kind)
		n.health.Failed(op, 1, describeFailure(e, op.Subject))
	}
}

// recordCommand records the outcome of a client's command. Subscriptions and actions report their own stalls.
func (n *Node) recordCommand(c *entity.Call, elapsed time.Duration, err error) {
	if c.Command == "" || c.Receipt != nil || endedEarly(err, elapsed) {
		return
	}
	if errs.CodeOf(err) == errs.Rejected { // the handler works
		err = nil
	}
	n.recordEntityRequest(c.Kind, failedCommands, err, isEntityFault)
}

// recordSnapshotFailure records that the snapshot of a successful command was not stored.
func (n *Node) recordSnapshotFailure(kind string) {
	op := health.Operation{Code: health.SnapshotsFailing, Subject: kind, Failures: "snapshots that were not stored"}
	n.health.Failed(op, 1, func() string { return "the handler's state is missing, invalid or too large" })
}

// describeFailure returns the cause of a failure. Its message may quote the data of the given topics, or of any topic
// if there are none, so other callers see only the code and the reason.
func describeFailure(e *errs.Error, topics ...string) func() string {
	subject := sensitive.Subject{Topics: topics, Read: time.Now()}
	summary, message := string(e.Code), e.Message
	if reason := e.Details["reason"]; reason != "" {
		summary += " (" + reason + ")"
	}
	return func() string {
		return sensitive.Mark(subject, summary, fmt.Sprintf("%s: %.500s", summary, sensitive.Redact(message)))
	}
}

// gatewayListener returns a listener that updates the metrics and records the outcomes of requests.
func (n *Node) gatewayListener() *gateway.Listener {
	metrics := n.metrics.gatewayListener()
	l := *metrics
	appends := n.requestOperation("appends", "failed appends")
	l.AppendDone = func(elapsed time.Duration, events, bytes int, err error) {
		n.metrics.appendDone(elapsed, events, bytes, err)
		if !endedEarly(err, elapsed) {
			n.recordRequest(appends, err)
		}
	}
	reads := n.requestOperation("reads", "failed reads")
	l.ReadBatch = func(waited time.Duration, events, bytes int, live bool) {
		metrics.ReadBatch(waited, events, bytes, live)
		n.health.Succeeded(reads)
	}
	l.ReadFailed = func(err error) {
		metrics.ReadFailed(err)
		if !errors.Is(err, context.DeadlineExceeded) { // the normal end of a wait for new events
			n.recordRequest(reads, err)
		}
	}
	others := map[gateway.Request]health.Operation{
		gateway.RequestQuery:          n.requestOperation(gateway.RequestQuery, "failed queries"),
		gateway.RequestAdmin:          n.requestOperation(gateway.RequestAdmin, "failed admin calls"),
		gateway.RequestAuthentication: n.requestOperation(gateway.RequestAuthentication, "failed authentications"),
	}
	l.RequestDone = func(r gateway.Request, topic string, err error) {
		if r == gateway.RequestState {
			n.recordEntityRequest(topic, "failed state queries", err, isClusterFault)
		} else {
			n.recordRequest(others[r], err)
		}
	}
	l.Forwarded = func(kind string, err error) { n.recordEntityRequest(kind, failedCommands, err, isClusterFault) }
	return &l
}

// recordRefusals records what the node-wide limits refuse before it reaches the gateway. It must be called before
// clients are served.
func (n *Node) recordRefusals() {
	connections := n.requestOperation("connections", "refused connections")
	n.clients.accepted = func(err error) { n.recordRequest(connections, err) }
	memory := n.requestOperation("memory", "refused requests")
	n.components.Memory.Requests.Acquired = func(err error) { n.recordRequest(memory, err) }
}
