package mysql

import (
	"maps"
	"slices"
)

// TypeNames returns the names of all column types that the source recognizes in MySQL or MariaDB, in order. The tests of
// its consumers are generated from them.
func TypeNames() []string {
	names := []string{"char", "varchar", "text", "binary", "varbinary", "blob", "geometry"} // see mapTypes.columnType
	for _, size := range blobSizes {
		names = append(names, size+"text", size+"blob")
	}
	names = slices.AppendSeq(names, maps.Values(binlogTypeNames))
	names = slices.AppendSeq(names, maps.Values(geometryNames))
	names = slices.AppendSeq(names, maps.Keys(plainKinds))
	slices.Sort(names)
	return slices.Compact(names)
}
