package apply

import (
	"context"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/resource"
)

// Features reports and raises the cluster's feature level. The meta group implements it.
type Features interface {
	SupportedFeatureLevel() uint32
	LevelWarning(level uint32) string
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

// noteRaisedLevels warns about each resource whose feature level can prevent a rollback.
func (s *Server) noteRaisedLevels(all []*resource.Declaration, items []resource.Item, resp []*gestav1.ResourceEffect) {
	supported := s.Features.SupportedFeatureLevel()
	for i, d := range all {
		if resp[i].Action == resource.Unchanged {
			continue
		}
		level, _ := compiledLevel(d)
		level = max(level, meta.LevelOf(items[i], supported))
		if warning := s.Features.LevelWarning(level); warning != "" {
			resp[i].Notes = append(resp[i].Notes, "warning: "+warning)
		}
	}
}
