package eventcmd

import (
	"context"
	"strings"
	"testing"
	"time"
)

func TestOutageTimer(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	p := &outageTimer{timeout: time.Nanosecond, cancel: cancel}
	p.end()
	p.begin("the reason")
	<-ctx.Done()
	if err := context.Cause(ctx); err == nil || !strings.Contains(err.Error(), "the reason") {
		t.Error(err)
	}
}
