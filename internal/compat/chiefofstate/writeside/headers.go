package writeside

import (
	"strings"

	"google.golang.org/grpc/metadata"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/decide"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// commandID is the request header that makes a command safe to repeat: of those with one id, an entity takes one.
const commandID = "x-command-id"

// traces are the headers of the ways in which traces are told on.
var traces = []string{
	"traceparent", "tracestate", "baggage", "b3", "x-b3-traceid", "x-b3-spanid", "x-b3-parentspanid", "x-b3-sampled", "x-b3-flags",
}

// request has the headers of a client's request, by names in small letters.
type request interface {
	values(name string) []string
	// binary tells that values of names that end in -bin are bytes.
	binary() bool
}

// overGRPC is a request's metadata.
type overGRPC metadata.MD

func (m overGRPC) values(name string) []string { return m[name] }
func (m overGRPC) binary() bool                { return true }

// asideOf are the headers that go to the write handler, and those that are kept.
func asideOf(s *chiefofstate.WriteSide, r request) *decide.Aside {
	return &decide.Aside{Propagated: pick(r, s.Propagated), Persisted: pick(r, s.Persisted), Trace: pick(r, traces)}
}

// pick gives the headers of some names, in the order of these and then of the values. The names stay as they are written.
func pick(r request, names []string) (all []*cospb.Header) {
	for _, name := range names {
		lower := strings.ToLower(name)
		for _, v := range r.values(lower) {
			h := &cospb.Header{Key: name, Value: &cospb.Header_StringValue{StringValue: rpc.Valid(v)}}
			if r.binary() && strings.HasSuffix(lower, "-bin") {
				h.Value = &cospb.Header_BytesValue{BytesValue: []byte(v)}
			}
			all = append(all, h)
		}
	}
	return all
}

// one is a header's first value; empty: there is none.
func one(r request, name string) string {
	if all := r.values(name); len(all) > 0 {
		return all[0]
	}
	return ""
}
