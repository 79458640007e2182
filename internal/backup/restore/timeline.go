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
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/event"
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

// Candidates returns the timelines that may have a target, oldest first. all is the result of Repository.Survey. Every
// timeline with a checkpoint has a latest state. A damaged one may have any time at which its cluster ran, and anything
// that no other has. If id is not empty, only that timeline is considered.
func Candidates(all []*repository.Summary, id string, target repository.Target) ([]*repository.Summary, error) {
	var found, damaged []*repository.Summary
	var reasons []string
	for _, s := range all {
		if id != "" && s.ID != id || s.Deleted || s.IsEmpty() {
			continue
		}
		var err error
		if s.Catalog != nil && !isLatest(target) {
			_, err = s.Catalog.Plan(target)
		}
		switch t := target.Time; {
		case isLatest(target), s.Catalog != nil && errs.CodeOf(err) != errs.NotFound:
			found = append(found, s)
		case s.Damage == nil:
			reasons = append(reasons, errs.As(err).Message)
		case errs.CodeOf(s.Damage) == errs.Unavailable, !t.IsZero() && !t.Before(s.Created) && (s.Active.IsZero() || !t.After(s.Active)):
			found = append(found, s)
		default:
			damaged = append(damaged, s)
		}
	}
	switch {
	case len(found) > 0:
		return found, nil
	case len(damaged) > 0:
		return damaged, nil
	case len(reasons) == 1:
		return nil, errs.New(errs.NotFound, "%s", reasons[0]).With("field", "at")
	case len(reasons) > 1:
		return nil, errs.New(errs.NotFound, "no timeline has this time or restore point; gesta backup list shows what can be restored").With("field", "at")
	case id != "":
		return nil, errs.New(errs.NotFound, "timeline %s does not exist or has no checkpoint; gesta backup list shows the timelines", id).With("field", "timeline")
	}
	return nil, errs.New(errs.NotFound, "the repository has no timeline with a checkpoint; the first upload did not finish, or the objects under timelines/ are missing")
}

// selectTimeline returns the only one of the candidates for a target. The latest state is on the newest timeline if
// that continues the oldest, and its cluster started after all others had ended.
func selectTimeline(all, candidates []*repository.Summary, target repository.Target) (*repository.Summary, error) {
	newest := candidates[len(candidates)-1]
	mayBeLater := func(s *repository.Summary) bool {
		return s != newest && (s.Active.IsZero() || !s.EndedBefore(newest) || errs.CodeOf(s.Damage) == errs.Unavailable)
	}
	if len(candidates) == 1 || isLatest(target) && !slices.ContainsFunc(candidates, mayBeLater) &&
		(!newest.Created.IsZero() || newest.Catalog == nil) && slices.Contains(repository.Successors(all, candidates[0]), newest) {
		if newest.Catalog == nil || newest.Damage != nil && errs.CodeOf(newest.Damage) != errs.Corrupt {
			return nil, fmt.Errorf("load timeline %s: %w", newest.ID, newest.Damage)
		}
		return newest, nil
	}
	var names []string
	for _, s := range candidates {
		switch {
		case errs.CodeOf(s.Damage) == errs.Unavailable:
			return nil, fmt.Errorf("load timeline %s: %w; try again, or select another with --timeline", s.ID, s.Damage)
		case s.Catalog == nil:
			names = append(names, fmt.Sprintf("%s (unreadable: %v)", s.ID, s.Damage))
		default:
			names = append(names, fmt.Sprintf("%s (%s to %s)", s.ID, formatTime(s.Created), formatTime(s.Active)))
		}
	}
	return nil, errs.New(errs.Invalid, "several timelines match: %s; select one with --timeline", strings.Join(names, ", ")).With("field", "timeline")
}

// OtherTimeline describes a timeline that began after the restored one, or ran at the same time.
type OtherTimeline struct {
	ID string `json:"id"`
	// Included is set if the timeline's erasures and access control apply, because it continues the restored cluster or
	// the request includes it. Otherwise, OmittedErasures counts the erasures that only it has.
	Included        bool `json:"included"`
	OmittedErasures int  `json:"omitted_erasures,omitzero"`
}

// SupersededTimeline describes a timeline whose cluster had stopped before that of the restored one started.
type SupersededTimeline struct {
	ID    string    `json:"id"`
	Ended time.Time `json:"ended"`
}

// survey returns the summaries of the repository's timelines, without those that the request excludes.
func (q *Request) survey(ctx context.Context, repo *repository.Repository) ([]*repository.Summary, error) {
	all, err := repo.Survey(ctx)
	if err != nil {
		return nil, err
	}
	for _, id := range slices.Concat(q.IncludeTimelines, q.ExcludeTimelines) {
		if !slices.ContainsFunc(all, func(s *repository.Summary) bool { return s.ID == id }) {
			return nil, errs.New(errs.NotFound, "cannot include or exclude timeline %.80q: it does not exist; gesta backup list shows the timelines", id)
		}
		if slices.Contains(q.ExcludeTimelines, id) && (id == q.Timeline || slices.Contains(q.IncludeTimelines, id)) {
			return nil, errs.New(errs.Invalid, "timeline %s is both selected and excluded", id).With("field", "exclude-timeline")
		}
	}
	return slices.DeleteFunc(all, func(s *repository.Summary) bool { return slices.Contains(q.ExcludeTimelines, s.ID) }), nil
}

// relateTimelines decides which other timelines contribute to the restore of own, and collects the erasures that the
// restored logs may lack.
func (p *Plan) relateTimelines(ctx context.Context, all []*repository.Summary, own *repository.Summary) error {
	margin := p.Time.Add(-maxCommitDelay)
	recent := requestFilter{
		erasure: func(e repository.Erasure) bool { return e.Requested.After(margin) },
		owner:   func(q event.OwnerRequest) bool { return q.Ended.IsZero() || q.Ended.After(margin) },
	}
	known := own.Catalog.IndexRequests()
	unknown := requestFilter{
		erasure: func(e repository.Erasure) bool { return e.Requested.After(own.Created) && !known.Has(e) },
		owner:   func(q event.OwnerRequest) bool { return q.Requested.After(own.Created) && !known.HasOwner(q) },
	}
	if err := p.addCandidates(ctx, own, own.Erasures, recent); err != nil {
		return err
	}
	successors, position := repository.Successors(all, own), slices.Index(all, own)
	for i, s := range all {
		chosen := slices.Contains(p.request.IncludeTimelines, s.ID)
		other := OtherTimeline{ID: s.ID, Included: chosen || slices.Contains(successors, s)}
		later := requestFilter{
			erasure: func(e repository.Erasure) bool { return e.Requested.After(p.Time) || chosen && unknown.erasure(e) },
			owner:   func(q event.OwnerRequest) bool { return q.Requested.After(p.Time) || chosen && unknown.owner(q) },
		}
		var err error
		switch after := s.ErasuresAfter(own); {
		case i == position || s.IsEmpty():
			continue
		case other.Included:
			err = p.addCandidates(ctx, s, s.Erasures, later)
			if i > position && s.Meta != nil {
				p.accessSources = append(p.accessSources, s)
			}
		case len(after) > 0:
			err = p.addCandidates(ctx, s, after, later)
			other.Included = true
		default:
			other.OmittedErasures = p.countOmitted(s, unknown)
		}
		if err != nil {
			return err
		}
		if s.Damage != nil && (other.Included || s.Created.IsZero()) { // one of unknown age may be a successor
			if err := p.tolerate(s.ID, s.Damage); err != nil {
				return err
			}
		}
		if other.Included || other.OmittedErasures > 0 || !s.Deleted && (i > position || !s.EndedBefore(own)) {
			p.OtherTimelines = append(p.OtherTimelines, other)
		}
	}
	slices.SortStableFunc(p.candidates, func(a, b repository.Erasure) int { return a.Requested.Compare(b.Requested) })
	slices.SortStableFunc(p.ownerCandidates, func(a, b Owner) int { return a.Requested.Compare(b.Requested) })
	return nil
}

// requestFilter selects erasures and owners' requests.
type requestFilter struct {
	erasure func(repository.Erasure) bool
	owner   func(event.OwnerRequest) bool
}

// addCandidates adds the selected erasures and owners' requests of a timeline to those that the restored logs may lack.
func (p *Plan) addCandidates(
	ctx context.Context, s *repository.Summary, erasures []repository.Erasure, selects requestFilter,
) error {
	missing, err := p.lacksOwners(ctx, s)
	if err != nil {
		return fmt.Errorf("read the ownerships of timeline %s: %w", s.ID, err)
	}
	p.KnownRequests = append(p.KnownRequests, KnownRequests{s.ID, s.KnownUntil.UTC(), missing})
	for _, e := range erasures {
		e.Timeline = s.ID
		if missing { // a deletion's deadline may be the only trace of an owner's request
			e.Cause = event.CauseUnknown
		}
		if selects.erasure(e) {
			p.candidates = append(p.candidates, e)
		}
	}
	for _, q := range ownerRequests(s) {
		if selects.owner(q) {
			p.ownerCandidates = append(p.ownerCandidates, Owner{datadir.UndoneOwner{OwnerRequest: q}, s.ID})
		}
	}
	return nil
}

// countOmitted counts the selected requests of an ignored timeline that no candidate covers.
func (p *Plan) countOmitted(s *repository.Summary, selects requestFilter) (count int) {
	erased, owners := map[string]bool{}, map[string]bool{}
	for _, c := range p.candidates {
		if c.IsRequest() {
			erased[c.Name()] = true
		}
	}
	for _, c := range p.ownerCandidates {
		owners[c.Name()] = true
	}
	for _, e := range s.Erasures {
		if e.IsRequest() && selects.erasure(e) && !erased[e.Name()] {
			count++
		}
	}
	for _, q := range s.Owners {
		if selects.owner(q) && !owners[q.Name()] {
			count++
		}
	}
	return count
}

// tolerate records a failure to read another timeline as a warning, unless trying again may help.
func (p *Plan) tolerate(timeline string, err error) error {
	if code := errs.CodeOf(err); code != errs.Corrupt && code != errs.Forbidden {
		return fmt.Errorf("load timeline %s, which may have later erasures: %w; try again, or pass --exclude-timeline %[1]s", timeline, err)
	}
	p.DamagedCheckpoint = cmp.Or(p.DamagedCheckpoint, repository.DamagedKey(err), timeline+"/")
	return nil
}

// readAccessState returns the newest readable state of the meta group in the restored timeline and the included ones
// that follow it. A token that was revoked after an earlier restore thus stays revoked. own is the newest state of the
// restored timeline.
func (p *Plan) readAccessState(ctx context.Context, own []byte) ([]byte, error) {
	for _, s := range slices.Backward(p.accessSources) {
		state, err := p.repo.ReadAll(ctx, s.Meta.Object)
		if err == nil {
			p.AccessTimeline = s.ID
			return state, nil
		}
		if err := p.tolerate(s.ID, err); err != nil {
			return nil, err
		}
	}
	p.AccessTimeline = p.Timeline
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
