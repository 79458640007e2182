package backup

import (
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/event"
)

// OwnerReport is the part of a Report that covers the topic event.OwnerErasures.
type OwnerReport struct {
	// Requests covers the log through the offset Through or, if that is 0, through the end of the chain.
	Requests []event.OwnerRequest `json:"requests,omitempty"`
	Through  uint64               `json:"through,omitempty"`
}

// reportOwners adds the owners' requests to a report if the coordinator asks for them.
func (s *Shipper) reportOwners(q Request, r *Report) error {
	if q.OwnersAfter == nil {
		return nil
	}
	found, through, err := s.Log.OwnerRequests(*q.OwnersAfter, maxErasures)
	r.Owners = &OwnerReport{Requests: repository.MergeOwners(nil, found), Through: through}
	r.Behind = r.Behind || through != 0
	return err
}

// acceptOwners records a report after p.end has been updated. r is nil if the shipper has not covered the owners.
func (p *shardProgress) acceptOwners(r *OwnerReport) {
	if r == nil {
		return
	}
	p.owners = repository.MergeOwners(p.owners, r.Requests)
	if r.Through != 0 {
		p.ownersAfter = r.Through
	} else {
		p.ownersAfter = max(p.ownersAfter, p.end.Offset)
	}
}

// addOwners adds the reported requests and their mark to a checkpoint.
func (c *Coordinator) addOwners(cp *repository.Checkpoint) {
	if p := c.shards[repository.OwnerShard]; p != nil {
		cp.Owners = p.owners
		cp.OwnerMark = repository.OwnerMark{Chain: p.end.Chain, Offset: p.ownersAfter}
	}
}
