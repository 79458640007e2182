package transport

import (
	"errors"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

const (
	// reasonDraining is the reason with which a closing transport rejects work.
	reasonDraining = "draining"
	// kindAway is the kind of the errors of a peer that does not answer or is shutting down.
	kindAway = "away"
)

// errorKind classifies a connection error, so that each distinct cause is logged once. A draining peer is about to
// become unreachable, so those two count as the same cause.
func errorKind(err error) string {
	if reason := reasonOf(err); reason != "" && reason != reasonDraining {
		return reason
	}
	if isTLSError(unwrapStatus(err).Error()) {
		return "tls"
	}
	return kindAway
}

// isRefusal reports whether the peer's host answered that nothing listens at the address. gRPC preserves only the text
// of the error, which differs on Windows.
func isRefusal(err error) bool {
	text := err.Error()
	return strings.Contains(text, "connection refused") || strings.Contains(text, "actively refused")
}

// isTLSError reports whether an error message comes from TLS or certificate verification. gRPC preserves only the text
// of such errors.
func isTLSError(text string) bool {
	return strings.Contains(text, "x509: ") || strings.Contains(text, "tls: ")
}

// describeError explains why a peer is unreachable and how to fix it. Errors from the peer already include a remedy.
func describeError(err error) string {
	var coded *errs.Error
	if errors.As(err, &coded) {
		return coded.Message
	}
	if e, ok := rpc.FromStatus(err); ok {
		return e.Message
	}
	text := unwrapStatus(err).Error()
	if _, cause, ok := strings.Cut(text, `desc = "transport: `); ok {
		text = strings.TrimSuffix(cause, `"`)
	}
	text = strings.TrimPrefix(strings.TrimPrefix(text, "Error while dialing: "), "authentication handshake failed: ")
	switch {
	case isTLSError(text):
		return text + "; each node needs a valid certificate for its advertised host, signed by a CA in tls.peer_ca"
	case strings.Contains(text, "server preface"):
		return "connection accepted but no response: the node is hung, only one side has tls.peer_ca set, or another program is using the port"
	case strings.Contains(text, "dial "), errors.Is(err, errNoResponse), errors.Is(err, errHeartbeatTimeout):
		return text + "; start the node, check the network, or correct its --peer-advertise"
	}
	return text
}
