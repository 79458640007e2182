// Code generated from github.com/gesta-db/gesta/gestatest as it was released. DO NOT EDIT.

package api

import (
	gesta "github.com/gesta-db/gesta"
	gestatest "github.com/gesta-db/gesta/gestatest"
	testing "testing"
	time "time"
)

func _() { var _ func(t testing.TB, n *gesta.Node, d time.Duration) = gestatest.Advance }

func _() { var _ func(t testing.TB, changes ...func(*gesta.Options)) *gesta.Node = gestatest.Open }
