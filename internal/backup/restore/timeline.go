package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// ParseTarget parses "latest", the name of a restore point, or an RFC 3339 time.
func ParseTarget(text string) (repository.Target, error) {
	if text == "latest" {
		return repository.Target{}, nil
	}
	if at, err := time.Parse(time.RFC3339Nano, text); err == nil && at.Unix() > 0 && time.Unix(0, at.UnixNano()).Equal(at) { // in the range of recorded times
		return repository.Target{Time: at}, nil
	}
	if repository.CheckPointName(text) == nil {
		return repository.Target{Point: text}, nil
	}
	return repository.Target{}, errs.New(errs.Invalid, "--at is %.80q; it must be latest, the name of a restore point, or a time with a zone, such as 2026-03-01T14:30:00Z or 2026-03-01T15:30:00+01:00", text).With("field", "at")
}

// isLatest reports whether a target selects the newest restorable state.
func isLatest(t repository.Target) bool { return t.Time.IsZero() && t.Point == "" }

// Catalogs returns the catalogs of the timelines that cover a target, oldest first. Every timeline with a checkpoint
// has a latest state, and one with a damaged checkpoint may cover anything. If id is not empty, only that timeline is
// considered.
func Catalogs(ctx context.Context, repo *repository.Repository, id string, target repository.Target) ([]*repository.Catalog, error) {
	if id == "" {
		if err := repo.CheckTimelines(ctx); err != nil {
			return nil, err
		}
	}
	timelines, err := repo.Timelines(ctx)
	if err != nil {
		return nil, err
	}
	var all []*repository.Catalog
	var reasons []string
	for _, t := range timelines {
		if id != "" && t.ID != id {
			continue
		}
		c, err := repo.Load(ctx, t.ID)
		if err != nil {
			return nil, fmt.Errorf("load timeline %s: %w", t.ID, err)
		}
		if c.Sequence == 0 && c.Broken == nil {
			continue
		}
		if _, err := c.Plan(target); !isLatest(target) && c.Broken == nil && errs.CodeOf(err) == errs.NotFound {
			reasons = append(reasons, errs.As(err).Message)
			continue
		}
		all = append(all, c)
	}
	switch {
	case len(all) > 0:
		return all, nil
	case len(reasons) == 1:
		return nil, errs.New(errs.NotFound, "%s", reasons[0]).With("field", "at")
	case len(reasons) > 1:
		return nil, errs.New(errs.NotFound, "no timeline has this time or restore point; gesta backup list shows what can be restored").With("field", "at")
	case id != "":
		return nil, errs.New(errs.NotFound, "timeline %s does not exist or has no checkpoint; gesta backup list shows the timelines", id).With("field", "timeline")
	}
	return nil, errs.New(errs.NotFound, "the repository has no timeline with a checkpoint; the first upload did not finish, or the objects under timelines/ are missing")
}

// succeeds reports whether a timeline was created after the last checkpoint of another.
func succeeds(t repository.Timeline, earlier *repository.Catalog) bool {
	return t.ID != earlier.Timeline.ID && t.Created.After(earlier.Time)
}

// selectTimeline returns the only one of the timelines that cover a target. The latest state is on the timeline that
// succeeds all others.
func selectTimeline(covering []*repository.Catalog, target repository.Target) (*repository.Catalog, error) {
	newest := covering[len(covering)-1]
	concurrent := func(c *repository.Catalog) bool { return c != newest && !succeeds(newest.Timeline, c) }
	if len(covering) == 1 || isLatest(target) && !slices.ContainsFunc(covering, concurrent) {
		return newest, nil
	}
	var names []string
	for _, c := range covering {
		names = append(names, fmt.Sprintf("%s (%s to %s)", c.Timeline.ID, formatTime(c.Timeline.Created), formatTime(c.Time)))
	}
	return nil, errs.New(errs.Invalid, "several timelines match: %s; select one with --timeline", strings.Join(names, ", ")).With("field", "timeline")
}

// newestMeta returns the newest state of the meta group in a timeline and the timelines that succeed it. A token that
// was revoked after an earlier restore thus stays revoked.
func (p *Plan) newestMeta(ctx context.Context) (repository.Meta, error) {
	repo, c, own := p.repo, p.catalog, p.objects.NewestMeta
	timelines, err := repo.Timelines(ctx)
	if err != nil {
		return own, err
	}
	for _, t := range timelines {
		if !succeeds(t, c) {
			continue
		}
		later, err := repo.Load(ctx, t.ID)
		if err != nil {
			return own, fmt.Errorf("load timeline %s, which has newer access control: %w", t.ID, err)
		}
		p.DamagedCheckpoint = cmp.Or(p.DamagedCheckpoint, repository.DamagedKey(later.Broken))
		if m, found := later.NewestMeta(); found {
			c, own = later, m
		}
	}
	return own, nil
}

// explainGap returns errs.NotFound instead of err if a time cannot be restored although no object is damaged.
func explainGap(err error, c *repository.Catalog, t time.Time) error {
	if t.IsZero() || errs.CodeOf(err) != errs.Corrupt || repository.DamagedKey(err) != "" || errs.As(err).Details["object"] != "" {
		return err
	}
	remedy := "gesta backup list shows what can be restored"
	for _, r := range c.Ranges() {
		if r.To.Before(t) {
			remedy = "the last restorable time before it is " + formatTime(r.To)
		}
	}
	return errs.New(errs.NotFound, "%s is in a gap of the backup, because events were deleted before they were uploaded or their upload has not finished; %s", formatTime(t), remedy).With("field", "at")
}

// formatTime formats a time so that ParseTarget accepts it.
func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }
