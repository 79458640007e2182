package meta

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// FeatureReceipts is the level that adds the receipts of entity commands. An older member would drop the receipt of a
// forwarded command, and refuse a forwarded commit that has one.
const FeatureReceipts = FeatureMirrors

// enableReceipts raises the feature level if the items include a subscription that sends commands to entities. Such a
// subscription also works without receipts, so a member that does not support the level is not an error.
func (m *Meta) enableReceipts(ctx context.Context, items []resource.Item) error {
	if m.FeatureLevel() >= FeatureReceipts || !slices.ContainsFunc(items, sendsCommands) {
		return nil
	}
	if err := m.RequireFeatureLevel(ctx, FeatureReceipts, "a subscription to entities"); errs.CodeOf(err) != errs.Unsupported {
		return err
	}
	return nil
}

// sendsCommands reports whether an item is a subscription that sends commands to entities.
func sendsCommands(item resource.Item) bool {
	if item.Kind != resource.KindSubscription {
		return false
	}
	body, _ := resource.Parse(item.Kind, item.Spec)
	s, is := body.(*resource.Subscription)
	return is && s.To != nil && s.To.Entity != nil
}
