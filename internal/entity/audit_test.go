package entity

import "testing"

type httpHandlerStub struct{ Handler }

func (httpHandlerStub) Stateless() {}

type foldsOnceStub struct{ httpHandlerStub }

func (foldsOnceStub) FoldsOnce() {}

func TestAuditedHandlers(t *testing.T) {
	for _, c := range []struct {
		handler           Handler
		checkReplay, want bool
	}{
		{struct{ Handler }{}, false, true},
		{httpHandlerStub{}, false, false},
		{httpHandlerStub{}, true, true},
		{foldsOnceStub{}, true, false},
	} {
		b := &binding{conf: &KindConfig{CheckReplay: c.checkReplay}}
		b.detectCapabilities(c.handler)
		core := New(Config{})
		core.entities.kind("k").bindings = []*binding{b}
		if got := len(core.auditTargets()) == 1; got != c.want {
			t.Errorf("%T with check_replay %t: got %t, want %t", c.handler, c.checkReplay, got, c.want)
		}
	}
}
