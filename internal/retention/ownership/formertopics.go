package ownership

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/retention/receipt"
)

// addFormerTopics names the topics that only earlier requests have searched. The newest request has replaced the record
// of what those searches missed.
func (s *Service) addFormerTopics(ctx context.Context, p *report, r *record) error {
	const reason = "was not part of the ownership at the newest request, so it was not searched again; " +
		"if it may have the owner's events, add it to the ownership and repeat the request"
	for _, topic := range r.Topics {
		if slices.ContainsFunc(r.Request.Searches, func(q search) bool { return q.Topic == topic }) {
			continue
		}
		_, exists, err := s.Router.Topic(ctx, []byte(topic))
		if err != nil {
			return err
		}
		if exists || s.Erasures.HasExternalSource(topic) {
			p.holders = addHolder(p.holders, receipt.Holder{Kind: receipt.HolderTopic, Name: topic, Reason: reason})
		}
	}
	return nil
}
