package node

import (
	"context"

	"github.com/gesta-db/gesta/internal/apply"
	"github.com/gesta-db/gesta/internal/auth/authn"
	"github.com/gesta-db/gesta/internal/resource"
)

// policyStore installs the access policy before a change of resources returns, so that the next request to this node is
// checked against it. The other nodes install it when they apply the change.
type policyStore struct {
	apply.Store
	authn *authn.Server
}

func (s policyStore) ApplyResources(ctx context.Context, changes resource.ChangeSet) ([]resource.Effect, uint64, error) {
	defer s.authn.Update()
	return s.Store.ApplyResources(ctx, changes)
}

func (s policyStore) DeleteResource(ctx context.Context, kind, name string, expect *uint64) error {
	defer s.authn.Update()
	return s.Store.DeleteResource(ctx, kind, name, expect)
}
