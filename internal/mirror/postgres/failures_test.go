package postgres

import (
	"context"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	mt "github.com/gesta-db/gesta/internal/mirror/mirrortest"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// A blocked schema change is a fault of the target, so that the status does not offer to skip events.
func TestMirrorTypeChangeUnderView(t *testing.T) {
	db := mirrorDatabase(t)
	w, def := db.Mirror(resource.Table{}), mt.Define("t", 1, mt.Column("id", mt.Integer), mt.Column("v", mt.Integer))
	w.Write(mt.Defined(def))
	db.Exec("create view report as select * from t")
	def = mt.Next(def, func(t *tabledef.Table) { t.Columns[1].Type = mt.Bigint })
	if f := w.ExpectFailure(subscription.FaultSink, "", mt.Defined(def)); !strings.Contains(f.Message, "report") {
		t.Errorf("the failure does not name the view: %v", f)
	}
	db.Exec("drop view report")
	w.Write(mt.Defined(def), mt.Read(def, "1", "5000000000"))
}

func TestConstraintViolationDoesNotQuoteTheRow(t *testing.T) {
	db := mirrorDatabase(t)
	db.Exec("create table users (id integer primary key, password text, mine integer not null)")
	def := mt.Define("users", 1, mt.Column("id", mt.Integer), mt.Column("password", mt.Text))
	f := db.Mirror(resource.Table{}).ExpectFailure(subscription.FaultEvent, "mine", mt.Defined(def), mt.Read(def, "1", `"hunter2"`))
	if strings.Contains(f.Error(), "hunter2") {
		t.Error(f)
	}
}

func TestFailuresNameTheCast(t *testing.T) {
	db, def := mirrorDatabase(t), mt.Define("t", 1, mt.Column("id", mt.Integer), mt.Column("v", mt.Text))
	cast := func(to string) *mt.Worker {
		return db.Mirror(resource.Table{Tables: map[string]resource.MirroredTable{"t": {Cast: map[string]string{"v": to}}}})
	}
	w := cast("nosuchtype")
	for _, err := range []error{
		w.Sink.(interface{ Reach(context.Context) error }).Reach(t.Context()),
		w.ExpectFailure(subscription.FaultSink, "v", mt.Defined(def)),
		cast("integer").ExpectFailure(subscription.FaultEvent, "v", mt.Defined(def), mt.Read(def, "1", `"x"`)),
	} {
		if err == nil || !strings.Contains(err.Error(), "cast") {
			t.Errorf("got %v, want an error that names the cast", err)
		}
	}
}
