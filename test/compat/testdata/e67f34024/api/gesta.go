// Code generated from github.com/gesta-db/gesta as it was released. DO NOT EDIT.

package api

import (
	context "context"
	gesta "github.com/gesta-db/gesta"
	client "github.com/gesta-db/gesta/client"
	node "github.com/gesta-db/gesta/internal/node"
	slog "log/slog"
)

func _(v *gesta.Node) {
	var _ func(*gesta.Node) string = (*gesta.Node).Addr
	var _ func(*gesta.Node) *client.Client = (*gesta.Node).Client
	var _ func(*gesta.Node, context.Context) error = (*gesta.Node).Close
	var _ func(*gesta.Node) <-chan error = (*gesta.Node).Failed
	var _ func(*gesta.Node) string = (*gesta.Node).HTTPAddr
	var _ func(*gesta.Node, context.Context, client.Service) error = (*gesta.Node).Handle
	var _ func(*gesta.Node) string = (*gesta.Node).ID
	var _ func(*gesta.Node, context.Context, client.Service, ...client.StartOption) (*client.Client, error) = (*gesta.Node).Start
}

func _() { var _ func(ctx context.Context, o gesta.Options) (*gesta.Node, error) = gesta.Open }

func _(v *gesta.Options) {
	var _ *string = &v.Data
	var _ *string = &v.GRPC
	var _ *string = &v.HTTP
	var _ *map[string]string = &v.Settings
	var _ **slog.Logger = &v.Logger
	var _ *gesta.ViewEngine = &v.Views
	var _ *bool = &v.Strict
}

func _() { var _ *node.ViewEngine = (*gesta.ViewEngine)(nil) }
