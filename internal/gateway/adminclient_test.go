package gateway_test

import (
	"context"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/gateway"
)

// Helpers that call the admin API through the gateway.

func (f fixture) topicsOf(caller gateway.Caller) gestav1.TopicsClient {
	return gestav1.NewTopicsClient(f.AdminConn(caller))
}

func (f fixture) cursorsOf(caller gateway.Caller) gestav1.CursorsClient {
	return gestav1.NewCursorsClient(f.AdminConn(caller))
}

func (f fixture) CreateTopic(ctx context.Context, caller gateway.Caller, name string, l gateway.Layout) (*gestav1.Topic, error) {
	m, err := f.topicsOf(caller).CreateTopic(ctx, &gestav1.CreateTopicRequest{Name: name, Shards: l.Shards, Partitions: uint32(l.Partitions), Colocate: l.Colocate})
	return m.GetTopic(), err
}

func (f fixture) DeleteTopic(ctx context.Context, caller gateway.Caller, name string) error {
	_, err := f.topicsOf(caller).DeleteTopic(ctx, &gestav1.DeleteTopicRequest{Name: name})
	return err
}

func (f fixture) DescribeTopic(caller gateway.Caller, name string) (*gestav1.Topic, error) {
	m, err := f.topicsOf(caller).GetTopic(context.Background(), &gestav1.GetTopicRequest{Name: name})
	return m.GetTopic(), err
}

func (f fixture) ListTopics(caller gateway.Caller, prefix, after string, limit uint32) ([]*gestav1.Topic, bool, error) {
	m, err := f.topicsOf(caller).ListTopics(context.Background(), &gestav1.ListTopicsRequest{Prefix: prefix, After: after, Limit: limit})
	return m.GetTopics(), m.GetMore(), err
}

func (f fixture) ListStreams(caller gateway.Caller, topic, prefix, after string, hasAfter bool, limit uint32) ([]*gestav1.Stream, bool, error) {
	q := &gestav1.ListStreamsRequest{Topic: topic, Prefix: prefix, After: after, HasAfter: hasAfter, Limit: limit}
	m, err := f.topicsOf(caller).ListStreams(context.Background(), q)
	return m.GetStreams(), m.GetMore(), err
}

func (f fixture) GetCursor(ctx context.Context, caller gateway.Caller, name string) (*gestav1.Cursor, error) {
	m, err := f.cursorsOf(caller).GetCursor(ctx, &gestav1.GetCursorRequest{Name: name})
	return m.GetCursor(), err
}

func (f fixture) ListCursors(caller gateway.Caller, prefix, after string, limit uint32) ([]*gestav1.Cursor, bool, error) {
	m, err := f.cursorsOf(caller).ListCursors(context.Background(), &gestav1.ListCursorsRequest{Prefix: prefix, After: after, Limit: limit})
	return m.GetCursors(), m.GetMore(), err
}

func (f fixture) SetCursor(ctx context.Context, caller gateway.Caller, name, at string, expect *string) (*gestav1.Cursor, bool, error) {
	m, err := f.cursorsOf(caller).SetCursor(ctx, &gestav1.SetCursorRequest{Name: name, Position: at, ExpectedPosition: expect})
	return m.GetCursor(), m.GetCreated(), err
}

func (f fixture) DeleteCursor(ctx context.Context, caller gateway.Caller, name string) error {
	_, err := f.cursorsOf(caller).DeleteCursor(ctx, &gestav1.DeleteCursorRequest{Name: name})
	return err
}
