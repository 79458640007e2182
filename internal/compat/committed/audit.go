package committed

import (
	"cmp"
	"errors"
	"net/http"
	"strings"

	"github.com/gesta-db/gesta/internal/admin/audit"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// serveAudited serves a request, and records it in the audit log if it is administrative. Routes authorize their own
// requests. A caller without any permission is left to the log of denials, whose rate is limited.
func (r route) serveAudited(q *request) (result any, err error) {
	administrative := r.method != http.MethodGet && !strings.HasSuffix(r.pattern(), "/proposal")
	if !administrative || !q.gateway.Sees(q.caller, authz.Discover, nil) {
		return r.serve(q)
	}
	op := audit.Operation{
		Name:      "Committed " + r.pattern(),
		Essential: strings.HasPrefix(r.path, "/v1/membership"),
		Describe:  func() (string, audit.Fields) { return q.id(), audit.Fields{"uri": q.http.URL.RequestURI()} },
	}
	caller := q.caller
	caller.Addr = q.http.RemoteAddr
	auditErr := q.gateway.Audit().Run(q.ctx, caller, op, func() (audit.Fields, error) {
		result, err = r.serve(q)
		if p, ok := errors.AsType[*problem](err); ok {
			return nil, &errs.Error{Code: errs.Code(p.Code)}
		}
		return nil, err
	})
	return result, cmp.Or(err, auditErr)
}
