package audit

import (
	"context"

	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/resource"
)

// StartBuild is like Run for the step of Builds.StartBuild that stores items. A start that stores nothing, such as a
// restart or a refusal, has no record. store returns the resource version.
func (l *Log) StartBuild(
	ctx context.Context, service, build string, items []resource.Item, store func(context.Context) (uint64, error),
) error {
	op := Operation{Name: "Builds.StartBuild", Describe: func() (string, Fields) {
		fields := Fields{"build": build}
		var names []string
		for _, item := range items {
			names = append(names, item.Kind+"/"+item.Name)
			fields.addRule("rules", item.Kind, item.Name, item.Spec)
		}
		fields["resources"] = names
		return service, fields
	}}
	return l.Run(ctx, admin.CallerOf(ctx), op, func() (Fields, error) {
		result := Fields{}
		version, err := store(context.WithValue(ctx, resultKey{}, result))
		if err != nil {
			return nil, err
		}
		result["change"] = version
		return result, nil
	})
}

// WithdrawConstraint is like Run for the step of Builds.StartBuild that withdraws a unique constraint.
func (l *Log) WithdrawConstraint(ctx context.Context, service, name string, withdraw func() error) error {
	op := Operation{Name: "Builds.StartBuild", Describe: func() (string, Fields) {
		return service, Fields{"withdrawn": resource.KindUnique + "/" + name}
	}}
	return l.Run(ctx, admin.CallerOf(ctx), op, func() (Fields, error) { return Fields{}, withdraw() })
}
