package restore

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// Owner is an owner's request that is missing or unfinished in the restored logs.
type Owner struct {
	datadir.UndoneOwner
	// Timeline is the timeline on which the erasure was requested.
	Timeline string `json:"timeline"`
}

// KnownRequests describes how completely a contributing timeline has recorded erasure requests.
type KnownRequests struct {
	Timeline string `json:"timeline"`
	// Until is the time after which its requests are unknown, or zero if it does not record that time.
	Until time.Time `json:"until,omitzero"`
	// OwnersMissing is set if it may have had owners' requests that it has not recorded.
	OwnersMissing bool `json:"owners_missing,omitempty"`
}

// ownerRequests returns the owners' requests of a timeline. One that never finished ends at the owner's next request.
func ownerRequests(s *repository.Summary) []event.OwnerRequest {
	all := slices.Clone(s.Owners)
	next := map[string]time.Time{}
	for i, q := range slices.Backward(all) {
		if q.Ended.IsZero() {
			all[i].Ended = next[q.Name()]
		}
		next[q.Name()] = q.Requested
	}
	return all
}

// lacksOwners reports whether a timeline may have had owners' requests after the restored time that it does not list.
func (p *Plan) lacksOwners(ctx context.Context, s *repository.Summary) (bool, error) {
	if s.HasAllOwners || s.Catalog == nil {
		return !s.HasAllOwners, nil
	}
	for _, m := range slices.Backward(s.Catalog.Metas) {
		content, err := p.repo.ReadAll(ctx, m.Object)
		if code := errs.CodeOf(err); code == errs.Corrupt || code == errs.Forbidden {
			return true, nil
		}
		if err != nil {
			return false, err
		}
		state, err := meta.NewRestoredState(meta.BackupStates{Before: content})
		if err != nil {
			return false, err
		}
		ownerships, _, _ := state.Resources(resource.KindOwnership)
		if len(ownerships) > 0 || m.Time.Before(p.Time) {
			return len(ownerships) > 0, nil
		}
	}
	return false, nil
}

// resolveOwners sets p.Owners from a scan of the restored logs.
func (p *Plan) resolveOwners(scan *erasureScan) {
	p.Owners, p.SkippedOwners = nil, 0
	seen := map[erasureRequest]bool{}
	for _, o := range p.ownerCandidates {
		id := erasureRequest{o.Name(), o.Requested.UnixNano()}
		switch {
		case seen[id] || !scan.finished[o.Name()].Before(o.Requested):
		case p.skips(o.Requested):
			p.SkippedOwners++
		default:
			o.OwnershipDiffers = !p.restoresOwnershipOf(&o.OwnerRequest)
			p.Owners = append(p.Owners, o)
		}
		seen[id] = true
	}
}

// restoresOwnershipOf reports whether the restored ownership has the topics and expressions of a request.
func (p *Plan) restoresOwnershipOf(q *event.OwnerRequest) bool {
	r, exists := p.meta.Resource(resource.KindOwnership, q.Ownership)
	var spec struct{ Topics []event.OwnerSearch }
	if !exists || json.Unmarshal(r.Version().Spec, &spec) != nil {
		return false
	}
	lacks := func(t event.OwnerSearch) bool { return !slices.ContainsFunc(spec.Topics, t.Equal) }
	return len(spec.Topics) == len(q.Topics) && !slices.ContainsFunc(q.Topics, lacks)
}

// newScan returns a scan for the plan's candidates.
func (p *Plan) newScan() *erasureScan {
	s := newErasureScan(p.candidates)
	s.owners = p.ownerCandidates
	s.finished = map[string]time.Time{}
	return s
}

// addOwnerRecord records an event of the system topic for the erasures of owners.
func (s *erasureScan) addOwnerRecord(recorded []byte) error {
	var r eventwire.Recorded
	if err := eventwire.DecodeRecorded(recorded, &r); err != nil {
		return err
	}
	q, err := event.ParseOwnerRequest(&r)
	if q == nil || q.Ended.IsZero() {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if q.Requested.After(s.finished[q.Name()]) {
		s.finished[q.Name()] = q.Requested
	}
	return nil
}
