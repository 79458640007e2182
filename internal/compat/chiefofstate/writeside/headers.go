package writeside

import (
	"strings"

	"google.golang.org/grpc/metadata"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/writehandler"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// commandIDHeader makes a command idempotent: an entity executes only one command with a given ID.
const commandIDHeader = "x-command-id"

// traceHeaders lists the headers of the supported trace propagation formats.
var traceHeaders = []string{
	"traceparent", "tracestate", "baggage", "b3", "x-b3-traceid", "x-b3-spanid", "x-b3-parentspanid", "x-b3-sampled", "x-b3-flags",
}

// request provides the headers of a client request, by lowercase name.
type request interface {
	values(name string) []string
	// binary reports whether headers with the suffix -bin contain raw bytes.
	binary() bool
}

// grpcHeaders implements request for gRPC metadata.
type grpcHeaders metadata.MD

func (m grpcHeaders) values(name string) []string { return m[name] }
func (m grpcHeaders) binary() bool                { return true }

// commandHeaders selects the request headers to forward to the write handler and to store with the events.
func commandHeaders(s *chiefofstate.WriteSide, r request) *writehandler.Headers {
	return &writehandler.Headers{Propagated: selectHeaders(r, s.Propagated), Persisted: selectHeaders(r, s.Persisted), Trace: selectHeaders(r, traceHeaders)}
}

// selectHeaders returns the named headers, ordered as in names and then as in the request. Keys are spelled as in
// names.
func selectHeaders(r request, names []string) (all []*cospb.Header) {
	for _, name := range names {
		lower := strings.ToLower(name)
		for _, v := range r.values(lower) {
			h := &cospb.Header{Key: name, Value: &cospb.Header_StringValue{StringValue: rpc.ValidUTF8(v)}}
			if r.binary() && strings.HasSuffix(lower, "-bin") {
				h.Value = &cospb.Header_BytesValue{BytesValue: []byte(v)}
			}
			all = append(all, h)
		}
	}
	return all
}

// firstValue returns the first value of a header, or "" if it is absent.
func firstValue(r request, name string) string {
	if all := r.values(name); len(all) > 0 {
		return all[0]
	}
	return ""
}
