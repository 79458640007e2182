package derived

import (
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/source"
)

// A panic ends the feed and fails the dry run. It is not recorded as a refused event.
func TestPanicIsNotARefusal(t *testing.T) {
	bug := func() error { panic("injected bug") }
	for name, check := range map[string]func() error{"raised": bug, "returned": func() error { return errs.Guard(bug) }} {
		log := newMemLog(1)
		log.topic("orders", 1)
		log.append(1, orderPlaced("a", `{}`))
		w := derive(t, log, copyAllSpec, 0, 1)
		w.env.Validate = func(string, string, uint32, string, []byte) error { return check() }
		w.mustOpen()
		if b, err := w.next(); errs.AsPanic(err) == nil {
			t.Errorf("%s: got batch %+v, error %v", name, b, err)
		}
		err := errs.Guard(func() error {
			_, err := w.connector.(source.Checker).Check(t.Context())
			return err
		})
		if errs.AsPanic(err) == nil {
			t.Errorf("%s: the dry run returned %v", name, err)
		}
	}
}
