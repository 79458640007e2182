// Code generated from github.com/gesta-db/gesta/api/partition as it was released. DO NOT EDIT.

package api

import (
	partition "github.com/gesta-db/gesta/api/partition"
)

func _() { var _ func(key []byte, n int) int = partition.Of }
