package client

import (
	"errors"
	"strconv"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/wire"
)

// EventQuery selects the events that match any of its items. A query without items matches every event.
type EventQuery struct {
	Items []QueryItem // up to 16
}

// QueryItem matches an event that has one of its types and all of its tags.
type QueryItem struct {
	Types []string // if it is empty, all types match
	Tags  []string // up to 32
}

// AppendCondition fails a commit if a topic has an event that matches a query. The commit's own events do not count.
type AppendCondition struct {
	// Topic must have one partition and be on the commit's shard, and the caller must be allowed to read it. If it does
	// not exist, the commit must create it.
	Topic string
	// FailIfEventsMatch selects the events that fail the commit.
	FailIfEventsMatch EventQuery
	// After is the [Reader.Head] of the read on which the commit is based. Only later events count. If it is empty, all
	// retained events count.
	After string
}

// Condition adds a condition to the commit, which can have up to 8. [Client.Decide] covers the usual case.
//
// The commit fails with:
//   - CodeConflict if an event matches. [ConflictOf] identifies it.
//   - CodeTrimmed if an event of the topic after the condition's position has been deleted. Read again, without a limit.
//   - CodeInvalid if the topic has several partitions, or if the topic or the position belongs to another shard.
//   - CodeNotFound if the topic does not exist and the commit does not create it.
//   - CodeUnsupported for a Kafka-backed topic, or if the server does not support conditions.
func Condition(c AppendCondition) AppendOption {
	return func(o *appendOptions) { o.conditions = append(o.conditions, c) }
}

// ConditionConflict describes the event that failed an [AppendCondition].
type ConditionConflict struct {
	Condition int // the index of the condition among those of the commit
	Item      int // the index of the item that matched; 0 for a query without items

	Topic, Key, Type string
	Offset           uint64
}

// ConflictOf returns the event that failed a condition, or nil if err has another cause, such as an expected revision.
func ConflictOf(err error) *ConditionConflict {
	var e *Error
	if !errors.As(err, &e) || e.Code != CodeConflict {
		return nil
	}
	condition, ok := e.condition()
	if !ok {
		return nil
	}
	c := &ConditionConflict{Condition: condition, Topic: e.Details["topic"], Key: e.Details["key"], Type: e.Details["type"]}
	c.Item, _ = strconv.Atoi(e.Details["item"])
	c.Offset, _ = strconv.ParseUint(e.Details["offset"], 10, 64)
	return c
}

// condition returns the index of the append condition that caused e, if one did.
func (e *Error) condition() (index int, ok bool) {
	index, err := strconv.Atoi(e.Details["condition"])
	return index, err == nil && index >= 0
}

// resumeSearch reports whether e means that the server has checked only part of the log for a condition. If so, it
// updates the request so that the next attempt continues the search.
func (cl *call) resumeSearch(e *Error) bool {
	checkedTo := e.Details["checked_to"]
	if e.Code != CodeBusy || checkedTo == "" {
		return false
	}
	var m gestav1.AppendRequest
	i, ok := e.condition()
	if !ok || proto.Unmarshal(cl.request, &m) != nil || i >= len(m.GetConditions()) {
		return false
	}
	m.Conditions[i].CheckedTo = checkedTo
	request, err := proto.Marshal(&m)
	if err == nil {
		cl.request = request
	}
	return err == nil
}

// toWire converts the query for an append.
func (q EventQuery) toWire() []wire.QueryItem {
	items := make([]wire.QueryItem, len(q.Items))
	for i, item := range q.Items {
		items[i] = wire.QueryItem(item)
	}
	return items
}

// toProto converts the query for a read. It returns nil if the query has no items.
func (q EventQuery) toProto() *gestav1.EventQuery {
	if len(q.Items) == 0 {
		return nil
	}
	m := &gestav1.EventQuery{}
	for _, item := range q.Items {
		m.Items = append(m.Items, &gestav1.QueryItem{Types: item.Types, Tags: item.Tags})
	}
	return m
}
