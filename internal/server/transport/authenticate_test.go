package transport

import (
	"context"
	"crypto/tls"
	"testing"

	"google.golang.org/grpc/metadata"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// Every method of the peer protocol is called both as a node and as a client. The client has a certificate from the
// same CA, and sends an admin token and a node's handshake.
func TestEveryMethodRequiresNodeCertificate(t *testing.T) {
	t.Parallel()
	ca, known := newAuthority(t), newAddressBook()
	prove := func(_ context.Context, state *tls.ConnectionState) error {
		if state == nil || state.PeerCertificates[0].Subject.CommonName != "node-1" {
			return errs.New(errs.Unavailable, "only node-1 is a node")
		}
		return nil
	}
	to := start(t, known, 2, "", withTLS(ca.config(t, "node-2")), func(o *Options) { o.Authenticate = prove })
	calls := peerv1.File_gesta_peer_v1_peer_proto.Services().ByName("Peer").Methods()
	for name, refused := range map[string]bool{"node-1": false, "client": true} {
		from := start(t, known, 1, "", withTLS(ca.config(t, name)))
		conn, err := from.dial(to.addr, Work)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = conn.Close() }()
		for i := range calls.Len() {
			ctx, cancel := context.WithCancel(from.withHello(testContext(t), to.opts.Self.Incarnation))
			s, err := conn.NewStream(metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer admin"), &bidiStreamDesc, "/gesta.peer.v1.Peer/"+string(calls.Get(i).Name()))
			if err == nil {
				_ = s.SendMsg(&peerv1.CallRequest{}) // an empty message is a valid request for every method
				_ = s.CloseSend()
				err = s.RecvMsg(&peerv1.Pong{})
			}
			cancel()
			if e, _ := rpc.FromStatus(err); (e != nil && e.Details[reasonKey] == "certificate") != refused {
				t.Errorf("%s by %s: %v", calls.Get(i).Name(), name, err)
			}
		}
	}
}
