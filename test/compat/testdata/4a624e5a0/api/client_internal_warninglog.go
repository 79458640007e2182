// Code generated from github.com/gesta-db/gesta/client/internal/warninglog as it was released. DO NOT EDIT.

package api

import (
	context "context"
	warninglog "github.com/gesta-db/gesta/client/internal/warninglog"
	slog "log/slog"
)

func _(v *warninglog.Log) {
	var _ func(*warninglog.Log, context.Context, *slog.Logger, warninglog.Response) = (*warninglog.Log).Report
}

func _() {
	var _ func(ctx context.Context, logger *slog.Logger, refused string) context.Context = warninglog.Redirect
}

func _(v *warninglog.Response) {
	var _ *string = &v.Subject
	var _ *[]string = &v.Warnings
	var _ *[]string = &v.Codes
}
