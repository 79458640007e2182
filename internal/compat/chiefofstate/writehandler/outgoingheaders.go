package writehandler

import (
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc/metadata"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
)

// outgoing adds the headers to the outgoing metadata of ctx, preserving their order.
func outgoing(ctx context.Context, headers, trace []*cospb.Header) context.Context {
	if len(headers)+len(trace) == 0 {
		return ctx
	}
	sent := make(metadata.MD, len(headers)+len(trace))
	for _, h := range mergeHeaders(headers, trace) {
		name := strings.ToLower(h.GetKey())
		sent[name] = append(sent[name], headerValue(h))
	}
	return metadata.NewOutgoingContext(ctx, sent)
}

// mergeHeaders returns headers followed by the trace headers that it does not already contain.
func mergeHeaders(headers, trace []*cospb.Header) []*cospb.Header {
	all := slices.Clip(headers)
	for _, t := range trace {
		if !slices.ContainsFunc(headers, func(h *cospb.Header) bool { return strings.EqualFold(h.GetKey(), t.GetKey()) }) {
			all = append(all, t)
		}
	}
	return all
}

func headerValue(h *cospb.Header) string {
	if b, ok := h.GetValue().(*cospb.Header_BytesValue); ok {
		return string(b.BytesValue)
	}
	return chiefofstate.SanitizeHeaderValue(h.GetStringValue())
}
