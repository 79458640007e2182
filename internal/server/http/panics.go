package http

import (
	"net/http"
	"runtime/debug"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// logPanic logs a handler's panic, which net/http would report only at the debug level. It then aborts the response,
// because a part of it may have been sent. It must be deferred directly.
func (srv *Server) logPanic() {
	value := recover()
	if value == nil {
		return
	}
	if value != http.ErrAbortHandler {
		errs.LogPanic(srv.opts.Logger, &errs.Panic{Value: value, Stack: string(debug.Stack())})
	}
	panic(http.ErrAbortHandler)
}
