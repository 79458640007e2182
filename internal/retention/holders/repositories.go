package holders

import (
	"path"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// Repositories implements the field of retention.ErasureOptions.
func (f *Finder) Repositories() []event.ErasureRepository {
	var current, former []event.ErasureRepository
	declared, _, _ := f.meta.Resources(resource.KindBackup)
	for _, r := range declared {
		for i, v := range r.Versions {
			body, err := resource.Parse(resource.KindBackup, v.Spec)
			if err != nil {
				continue // written by a newer version
			}
			one := event.ErasureRepository{Backup: r.Name, Location: locationText(body.(*resource.Backup).To)}
			if i == len(r.Versions)-1 {
				current = append(current, one)
				continue
			}
			one.Until = r.Versions[i+1].Time
			former = append(former, one)
		}
	}
	slices.SortStableFunc(former, func(a, b event.ErasureRepository) int { return b.Until.Compare(a.Until) })
	return append(current, former...)
}

// locationText identifies a repository. It contains no secrets.
func locationText(l resource.BackupLocation) string {
	switch {
	case l.S3 == nil:
		return path.Clean(l.Directory)
	case l.S3.Endpoint != "":
		return l.String() + " at " + strings.TrimRight(l.S3.Endpoint, "/")
	}
	return l.String()
}
