package transport

import (
	"errors"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/test/testkit"
)

func TestPeerStopped(t *testing.T) {
	a, b := pair(t)
	a.connectTo(t, 2)
	if a.PeerStopped(2) || a.PeerStopped(3) {
		t.Error("a connected or unknown peer counts as stopped")
	}
	b.kill(t)
	testkit.Eventually(t, "the peer counts as stopped", func() bool { return a.PeerStopped(2) })
	start(t, a.book, 2, "")
	testkit.Eventually(t, "the peer runs again", func() bool { return a.Connected(2) && !a.PeerStopped(2) })
}

// A refusal counts until the next attempt, and an announced shutdown until the peer answers again.
func TestEvidenceOfStoppedPeer(t *testing.T) {
	a, b := pair(t)
	l := newLink(a.Transport, 2) // not started, so the test supplies every result
	defer l.close()
	refusal := errors.New("dial tcp: connect: connection refused")
	for i, step := range []struct {
		err  error
		want bool
	}{
		{errHeartbeatTimeout, false}, {refusal, true}, {errNoResponse, false},
		{b.errDraining(), true}, {refusal, true}, {errNoResponse, true}, {errRejected(errs.Forbidden, "removed", "not a member"), false},
		{b.errDraining(), true}, {errors.New("tls: bad certificate"), false},
	} {
		if l.onDisconnected(Control, false, step.err); l.peerStopped() != step.want {
			t.Errorf("step %d: after %q, stopped is %v", i, step.err, !step.want)
		}
	}
}
