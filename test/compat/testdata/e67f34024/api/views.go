// Code generated from github.com/gesta-db/gesta/views as it was released. DO NOT EDIT.

package api

import (
	gesta "github.com/gesta-db/gesta"
	views "github.com/gesta-db/gesta/views"
)

func _() { var _ func(o *gesta.Options) = views.Enable }

func _() { var _ func() gesta.ViewEngine = views.Engine }
