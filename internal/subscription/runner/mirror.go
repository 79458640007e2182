package runner

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// rewindProblem returns an error that explains why a mirror cannot apply the events after an offset a second time, or
// nil if it can. err reports a failure to read the definitions.
func (w *worker) rewindProblem(ctx context.Context, name string, at position.Position) (problem, err error) {
	tables := newTableCatalog(w.log, &w.pipeline)
	if err := tables.readAll(ctx); err != nil {
		return nil, err
	}
	var causes, sources []string
	for _, h := range tables.histories() {
		newest := h[len(h)-1]
		switch {
		case len(h) > 1 && newest.View.Offset > at.Offset:
			causes = append(causes, "table "+newest.Table.QualifiedName()+" has been altered or dropped since that point")
		case len(newest.Table.Key) == 0 && !newest.Table.Dropped:
			causes = append(causes, "table "+newest.Table.QualifiedName()+" has no key, so its rows would be duplicated")
		default:
			continue
		}
		sources = append(sources, newest.Table.Source)
	}
	if len(causes) == 0 {
		return nil, nil
	}
	slices.Sort(causes)
	return errs.New(errs.Invalid, "mirror %s cannot be rewound: %s; %s", name, strings.Join(causes[:min(len(causes), 3)], "; "),
		lane.MirrorRepairHint(slices.Min(sources))).With("field", "from"), nil
}

// checkPostponed fetches a mirror's postponed changes, and logs the new ones. The log omits the target's message, which
// may quote user data.
func (w *worker) checkPostponed() {
	mirror, ok := w.pipeline.TxSink.(subscription.Mirror)
	if !ok {
		return
	}
	current := mirror.Postponed(w.pipeline.Lane)
	for _, c := range current {
		if !slices.ContainsFunc(w.postponed, func(known subscription.PostponedChange) bool { return known.Table == c.Table }) {
			w.logger.Warn("a table in the target is incomplete; see `gesta subscriptions describe`",
				"table", c.Table, "code", subscription.AsFailure(c.Cause).Code)
		}
	}
	w.postponed = current
}

// postponedReason describes postponed changes for a lane's status. It returns "" if there are none.
func postponedReason(changes []subscription.PostponedChange) string {
	if len(changes) == 0 {
		return ""
	}
	others := ""
	if len(changes) > 1 {
		others = fmt.Sprintf(" (and %d more)", len(changes)-1)
	}
	f := subscription.AsFailure(changes[0].Cause) // a violated constraint quotes rows of any of the lane's topics
	cause := sensitive.Mark(sensitive.Subject{}, f.Summary(), changes[0].Cause.Error())
	if f.Code != "" || f.Table == "" { // the mirror's own failures state their remedy
		cause += "; fix the cause in the target database, then pause and resume the subscription or wait for its next batch"
	}
	return fmt.Sprintf("table %s%s is incomplete: %s", changes[0].Table, others, cause)
}
