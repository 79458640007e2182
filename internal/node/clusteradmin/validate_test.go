package clusteradmin

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
)

func TestInvalidPeerAddresses(t *testing.T) {
	for addr, wantText := range map[string]string{
		"10.0.0.4:7090": "", "gesta-4.internal:7090": "", "[::1]:7090": "",
		"gesta-4": "HOST:PORT", "a b:7090": "HOST:PORT", "http://a:7090": "HOST:PORT", ":7090": "the host", "0.0.0.0:7090": "the host",
		"gesta-4:0": "the port", "gesta-4:99999": "the port", "gesta-4:x": "the port",
	} {
		err := checkPeerAddress(addr)
		if wantText == "" && err != nil || wantText != "" && (errs.CodeOf(err) != errs.Invalid || errs.As(err).Details["field"] != "peer_address" || !strings.Contains(err.Error(), wantText)) {
			t.Errorf("%s: %v", addr, err)
		}
	}
}
