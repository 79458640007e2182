// Package views enables views and SQL queries on an embedded node. It is a package of its own because it links SQLite.
//
//	n, err := gesta.Open(ctx, gesta.Options{Data: "data", Views: views.Engine()})
package views

import (
	"github.com/gesta-db/gesta"
	"github.com/gesta-db/gesta/internal/node/viewnode"
)

// Engine returns the value for [gesta.Options.Views].
func Engine() gesta.ViewEngine { return viewnode.Start }

// Enable sets o.Views. Its signature is that of the options of gestatest.Open.
func Enable(o *gesta.Options) { o.Views = Engine() }
