package apply

import (
	"context"
	"fmt"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/resource"
)

// Features reports and raises the cluster's feature level. The meta group implements it.
type Features interface {
	FeatureLevel() uint32
	SupportedFeatureLevel() uint32
	KeepsRollback(ctx context.Context) (bool, error)
	RequireFeatureLevel(ctx context.Context, level uint32, what string) error
}

// compiledLevel returns the feature level that a resource's expressions or schemas need, and a description of the
// feature. The store enforces the levels that it can determine without compiling.
func compiledLevel(d *resource.Declaration) (level uint32, what string) {
	switch {
	case usesCaller(d):
		return meta.FeatureDeployments, "an expression with caller"
	case isExtendedSchema(d):
		return meta.FeatureMirrors, "a JSON Schema with ignored keywords or formats, ECMA-262 patterns, or references by $id"
	}
	return meta.FeatureCluster, ""
}

// requireCompiledLevels raises the feature level to the compiledLevel of each changed resource.
func (s *Server) requireCompiledLevels(ctx context.Context, all []*resource.Declaration, effects []resource.Effect) error {
	for i, d := range all {
		if effects[i].Action == resource.Unchanged {
			continue
		}
		level, what := compiledLevel(d)
		if err := s.Features.RequireFeatureLevel(ctx, level, what); err != nil {
			return err
		}
	}
	return nil
}

// noteRaisedLevels warns about each resource that raises the feature level of a cluster that an earlier release has
// created, because that can prevent a rollback.
func (s *Server) noteRaisedLevels(
	ctx context.Context, all []*resource.Declaration, items []resource.Item, resp []*gestav1.ResourceEffect,
) error {
	keeps, err := s.Features.KeepsRollback(ctx)
	if err != nil || !keeps {
		return err
	}
	current := s.Features.FeatureLevel()
	supported := s.Features.SupportedFeatureLevel()
	for i, d := range all {
		if resp[i].Action == resource.Unchanged {
			continue
		}
		level, _ := compiledLevel(d)
		level = max(level, meta.LevelOf(items[i], supported))
		switch {
		case level > supported:
			resp[i].Notes = append(resp[i].Notes, fmt.Sprintf(
				"warning: this requires feature level %d, which not all nodes support; upgrade them first", level))
		case level > current:
			resp[i].Notes = append(resp[i].Notes, fmt.Sprintf(
				"warning: this permanently raises the cluster's feature level from %d to %d; "+
					"rolling back to a release without that level then needs a cold backup", current, level))
		}
	}
	return nil
}
