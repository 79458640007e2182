package cdc

import (
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// CoverageOf returns the part of a table's coverage that the source's definition determines.
func (d *Database) CoverageOf(s *resource.Source, rel *Relation) source.TableCoverage {
	if d.KeyPrefix(s, rel) != "" {
		return source.TableCoverage{}
	}
	return source.TableCoverage{
		Topic:           TopicOf(s, rel),
		SkipsRows:       s.From == resource.FromEnd,
		ContinuesImport: len(s.Committed) > 0,
	}
}
