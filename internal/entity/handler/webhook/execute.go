package webhook

import (
	"context"
	"log/slog"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/entity"
)

// Execute sends a cold task with a single part to a webhook, and returns the result that a node would obtain from the
// response. It needs no node, and is intended for conformance tests.
func Execute(ctx context.Context, c Config, task *gestav1.Task, log *slog.Logger) (*gestav1.Result, error) {
	t, err := decodeTask(task)
	if err != nil {
		return nil, err
	}
	h := &hook{config: c, client: newClient(&c), log: log, ctx: ctx}
	defer h.client.CloseIdleConnections()
	r := h.decide(h.collect(t), t)
	r.TaskID = t.ID
	var out gestav1.HandlerFrame
	if err := proto.Unmarshal(wire.AppendResult(nil, r), &out); err != nil {
		return nil, err
	}
	return out.GetResults()[0], nil
}

// decodeTask converts a protocol message to the dispatcher's form.
func decodeTask(task *gestav1.Task) (*entity.Task, error) {
	encoded, err := proto.Marshal(&gestav1.ServerFrame{Tasks: []*gestav1.Task{task}})
	if err != nil {
		return nil, err
	}
	var in wire.ServerFrame
	if err := in.Read(encoded); err != nil {
		return nil, err
	}
	return in.Tasks[0], nil
}
