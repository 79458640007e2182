package compat

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"iter"
	"os"
	"time"
	"unicode/utf8"

	"github.com/gesta-db/gesta/client"
)

// listing describes the contents of a data directory, one item per line.
type listing []line

type line map[string]any

// loadEvent returns the line's event if it belongs to loadTopic, and nil otherwise.
func (l line) loadEvent() map[string]any {
	if e, ok := l["event"].(map[string]any); ok && e["topic"] == loadTopic {
		return e
	}
	return nil
}

func (l listing) loadEvents() iter.Seq[map[string]any] {
	return func(yield func(map[string]any) bool) {
		for _, one := range l {
			if e := one.loadEvent(); e != nil && !yield(e) {
				return
			}
		}
	}
}

// listedEvent is the form of an event in a listing.
type listedEvent struct {
	Shard         uint32            `json:"shard"`
	Offset        uint64            `json:"offset"`
	Topic         string            `json:"topic"`
	Key           string            `json:"key"`
	Revision      uint64            `json:"revision"`
	ID            string            `json:"id"`
	Type          string            `json:"type"`
	SchemaVersion uint32            `json:"schema_version,omitempty"`
	ContentType   string            `json:"content_type,omitempty"`
	Data          string            `json:"data"`
	Time          *time.Time        `json:"time,omitempty"`
	Recorded      time.Time         `json:"recorded"`
	Source        string            `json:"source,omitempty"`
	Metadata      map[string]string `json:"metadata,omitempty"`
	Tags          []string          `json:"tags,omitempty"`
}

func listedOf(shard uint32, r *client.Recorded) listedEvent {
	e := listedEvent{
		Shard: shard, Offset: r.Offset, Topic: r.Topic, Key: r.Key, Revision: r.Revision, ID: r.ID, Type: r.Type, SchemaVersion: r.SchemaVersion,
		ContentType: r.ContentType, Data: textOf(r.Data), Recorded: r.RecordedTime, Source: r.Source, Metadata: r.Metadata, Tags: r.Tags,
	}
	if !r.Time.IsZero() {
		e.Time = &r.Time
	}
	return e
}

// textOf returns data as text. Long data is represented by its checksum.
func textOf(data []byte) string {
	switch {
	case len(data) > 1000:
		return fmt.Sprintf("%d bytes, SHA-256 %x", len(data), sha256.Sum256(data))
	case !utf8.Valid(data):
		return "base64 " + base64.StdEncoding.EncodeToString(data)
	}
	return string(data)
}

// add appends v as a line, after a round trip through JSON.
func (l *listing) add(name string, v any) error {
	text, err := json.Marshal(map[string]any{name: v})
	if err != nil {
		return err
	}
	line, err := parse(text)
	*l = append(*l, line)
	return err
}

// parse decodes a JSON object, preserving numbers exactly as written.
func parse(text []byte) (object line, err error) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	return object, d.Decode(&object)
}

// runSteps runs the seed steps and returns a listing of the responses.
func (s *seeder) runSteps(ctx context.Context) (l listing, err error) {
	for _, st := range seedSteps {
		response, err := st.run(ctx, s)
		if err == nil {
			err = l.add("answer", map[string]any{"step": st.name, "is": response})
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", st.name, err)
		}
		maskMember(map[string]any(l[len(l)-1]), "position")
	}
	return l, nil
}

// maskMember replaces every member with the given name by a placeholder, because its value is opaque.
func maskMember(v any, member string) {
	switch v := v.(type) {
	case map[string]any:
		for name := range v {
			if name == member {
				v[name] = stringPlaceholder
			}
			maskMember(v[name], member)
		}
	case []any:
		for _, one := range v {
			maskMember(one, member)
		}
	}
}

// list runs the seed steps and lists the server's contents. It also lists the events after token, a position that a
// program has stored.
func (s *seeder) list(ctx context.Context, token string) (l listing, err error) {
	if l, err = s.runSteps(ctx); err != nil {
		return nil, err
	}
	var topics []string
	if err := addAll(&l, "topic", s.Topics(ctx, ""), func(t client.Topic) any {
		topics = append(topics, t.Name)
		return map[string]any{"name": t.Name, "created": t.Created, "partitions": t.Partitions}
	}); err != nil {
		return nil, err
	}
	for _, topic := range topics {
		if topic == loadTopic {
			continue // its events are listed below
		}
		if err := addAll(&l, "stream", s.Streams(ctx, topic, ""), func(o client.Stream) any { return map[string]any{"topic": topic, "is": o} }); err != nil {
			return nil, err
		}
	}
	if err := l.add("cursor", map[string]any{"name": "billing", "position": token}); err != nil {
		return nil, err
	}
	following := s.Read(ctx, client.TopicScope("orders"), client.ReadOptions{From: "pos:" + token})
	if err := addAll(&l, "after_cursor", following.All(), func(r *client.Recorded) any { return r.ID }); err != nil {
		return nil, err
	}
	shards, err := s.Shards(ctx)
	if err != nil {
		return nil, err
	}
	for _, shard := range shards {
		events := s.Read(ctx, client.ShardScope(shard.Shard), client.ReadOptions{})
		if err := addAll(&l, "event", events.All(), func(r *client.Recorded) any { return listedOf(shard.Shard, r) }); err != nil {
			return nil, err
		}
	}
	return l, nil
}

func addAll[T any](l *listing, name string, all iter.Seq2[T, error], line func(T) any) error {
	for v, err := range all {
		if err != nil {
			return fmt.Errorf("list each %s: %w", name, err)
		}
		if err := l.add(name, line(v)); err != nil {
			return err
		}
	}
	return nil
}

func (l listing) write(path string) error {
	var text bytes.Buffer
	lines := json.NewEncoder(&text)
	lines.SetEscapeHTML(false)
	for _, line := range l {
		if err := lines.Encode(line); err != nil {
			return err
		}
	}
	return os.WriteFile(path, text.Bytes(), 0o644)
}

func readListing(path string) (l listing, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	lines := bufio.NewScanner(bytes.NewReader(text))
	lines.Buffer(nil, len(text)+1)
	for lines.Scan() {
		line, err := parse(lines.Bytes())
		if err != nil {
			return nil, err
		}
		l = append(l, line)
	}
	return l, nil
}
