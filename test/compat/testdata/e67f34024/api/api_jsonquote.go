// Code generated from github.com/gesta-db/gesta/api/jsonquote as it was released. DO NOT EDIT.

package api

import (
	jsonquote "github.com/gesta-db/gesta/api/jsonquote"
)

func _() { var _ func(dst []byte, s string) []byte = jsonquote.Append }

func _() { var _ func(dst []byte, text []byte) []byte = jsonquote.AppendUnvalidated }

func _() { var _ func(dst []byte, s string) []byte = jsonquote.AppendWithSurrogates }
