package transport

import (
	"errors"
	"strings"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// kindOf tells causes apart of which each is worth a line in the log. A node that stops is soon not there, which is one cause.
func kindOf(err error) string {
	if why := reasonOf(err); why != "" && why != "draining" {
		return why
	}
	if byTLS(plain(err).Error()) {
		return "tls"
	}
	return "away"
}

func byTLS(text string) bool {
	return strings.Contains(text, "x509: ") || strings.Contains(text, "tls: ")
}

// trouble is why a peer is not reached, with what to do. What the peer itself said has its own way out.
func trouble(err error) string {
	var word *errs.Error
	if errors.As(err, &word) {
		return word.Message
	}
	if e, ok := rpc.FromStatus(err); ok {
		return e.Message
	}
	text := plain(err).Error()
	if _, cause, ok := strings.Cut(text, `desc = "transport: `); ok {
		text = strings.TrimSuffix(cause, `"`)
	}
	text = strings.TrimPrefix(strings.TrimPrefix(text, "Error while dialing: "), "authentication handshake failed: ")
	switch {
	case byTLS(text):
		return text + "; each node needs a valid certificate for its advertised host, signed by a CA in tls.peer_ca"
	case strings.Contains(text, "server preface"):
		return "connection accepted but no response: the node is hung, only one side has tls.peer_ca set, or another program is using the port"
	case strings.Contains(text, "dial "), errors.Is(err, errNoAnswer), errors.Is(err, errSilent):
		return text + "; start the node, check the network, or correct its --peer-advertise"
	}
	return text
}
