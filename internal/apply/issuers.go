package apply

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// issuerChecker is the checker of OIDC issuers.
type issuerChecker struct {
	baseChecker
	rules     ruleValidator
	tryIssuer func(ctx context.Context, i *resource.Issuer) ([]string, error)
}

func (*issuerChecker) connection(*resource.Declaration) *connection {
	return &connection{field: "issuer"}
}

func (ic *issuerChecker) try(
	ctx context.Context, r *resource.Resource, _ event.SchemaView, _ time.Duration,
) ([]string, error) {
	body, err := resource.Parse(r.Kind, r.Version().Spec)
	if err != nil {
		return nil, err
	}
	return ic.tryIssuer(ctx, body.(*resource.Issuer))
}

// checkDeletion checks the access rules without the issuer's subjects, which can no longer authenticate.
func (ic *issuerChecker) checkDeletion(ctx context.Context, r *resource.Resource, force bool) error {
	isIssued := func(subject string) bool {
		return strings.HasPrefix(subject, "user:"+r.Name+"/") || strings.HasPrefix(subject, "group:"+r.Name+"/")
	}
	rules := ic.rules.current()
	for i := range rules {
		rules[i].Subjects = slices.DeleteFunc(slices.Clone(rules[i].Subjects), isIssued)
	}
	return ic.rules.checkLockout(ctx, rules, force)
}
