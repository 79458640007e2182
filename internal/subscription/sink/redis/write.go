package redis

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	redigo "github.com/gomodule/redigo/redis"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// errChanged is the result of a transaction that depends on a value that has changed since it was read.
var errChanged = &subscription.Failure{Fault: subscription.FaultTransient, Message: "a key was modified concurrently"}

// writeBatch adds the net effect of a batch on each key to a transaction.
func (s *Sink) writeBatch(ctx context.Context, t *transaction, batch *sqlsink.Batch) error {
	prefix := s.shadow + s.prefix
	keys, err := batch.Key(func(_ int, key filter.Result) (string, error) { return prefix + sqltable.Integer(key), nil })
	if err != nil {
		return err
	}
	changes, err := batch.Changes(keys, "", nil)
	if err != nil {
		return err
	}
	for _, c := range changes {
		if t.grows = t.grows || c.Write; c.Clear {
			t.write("DEL", c.Key[0])
		}
	}
	changes = slices.DeleteFunc(changes, func(c *sqlsink.Change) bool { return !c.Write })
	if s.json {
		return s.writeObjects(ctx, t, batch, changes)
	}
	return s.writeHashes(ctx, t, batch, changes)
}

// writeHashes sets the fields that have a value, and deletes those that are null or cleared.
func (s *Sink) writeHashes(ctx context.Context, t *transaction, b *sqlsink.Batch, changes []*sqlsink.Change) error {
	stored, err := s.readFieldNames(ctx, b, changes)
	if err != nil {
		return err
	}
	names := redigo.Args{}.AddFlat(b.Columns) // converted once for all keys
	var set, unset []any
	for n, c := range changes {
		set, unset = set[:0], unset[:0]
		for i, value := range c.Values {
			switch value.Kind {
			case filter.None:
			case filter.Null:
				unset = append(unset, names[i])
			default:
				set = append(set, names[i], value.Text)
			}
		}
		for _, name := range clearedFields(b, c, stored[n]) {
			unset = append(unset, name)
		}
		if len(set) > 0 {
			t.write("HSET", c.Key[0], set...)
		}
		if len(unset) > 0 {
			t.write("HDEL", c.Key[0], unset...)
		}
	}
	return nil
}

// writeObjects stores each key as a JSON object, with its members sorted by name. Objects are merged here, because
// Lua would round their numbers.
func (s *Sink) writeObjects(ctx context.Context, t *transaction, b *sqlsink.Batch, changes []*sqlsink.Change) error {
	stored, err := s.readObjects(ctx, t, changes)
	if err != nil {
		return err
	}
	members := map[string]filter.Result{}
	for _, c := range changes {
		clear(members)
		if old := stored[c.Key[0]]; old != "" {
			object := filter.Result{Kind: filter.JSON, Text: old}
			if !object.IsObject() || !json.Valid([]byte(old)) {
				return foreignKeyFailure(c.Key[0])
			}
			maps.Insert(members, object.Members())
		}
		for i, value := range c.Values {
			if value.Kind != filter.None {
				members[b.Columns[i]] = value
			}
		}
		candidates := b.Columns
		if b.ClearsMembers() {
			candidates = slices.Collect(maps.Keys(members))
		}
		for _, name := range b.Cleared(c, candidates) {
			delete(members, name)
		}
		text := []byte{'{'}
		for i, name := range slices.Sorted(maps.Keys(members)) {
			if i > 0 {
				text = append(text, ',')
			}
			text = filter.Result{Kind: filter.Text, Text: name}.AppendJSON(text)
			text = members[name].AppendJSON(append(text, ':'))
		}
		t.write("SET", c.Key[0], append(text, '}'))
	}
	return nil
}

// readObjects returns the current value of each key that keeps some of its members. It makes the transaction
// conditional on these values, because other lanes may write the same keys.
func (s *Sink) readObjects(ctx context.Context, t *transaction, changes []*sqlsink.Change) (map[string]string, error) {
	var keys []any
	missing := func(value filter.Result) bool { return value.Kind == filter.None }
	for _, c := range changes {
		if !c.Clear && (s.plan.DynamicColumns || slices.ContainsFunc(c.Values, missing)) {
			keys = append(keys, c.Key[0])
		}
	}
	if len(keys) == 0 {
		return nil, nil
	}
	values, err := redigo.Strings(s.do(ctx, "MGET", keys...))
	stored := make(map[string]string, len(values))
	for i, value := range values {
		stored[keys[i].(string)] = value
		t.require(keys[i].(string), "", value, errChanged)
	}
	return stored, err
}
