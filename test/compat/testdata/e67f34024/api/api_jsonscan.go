// Code generated from github.com/gesta-db/gesta/api/jsonscan as it was released. DO NOT EDIT.

package api

import (
	jsonscan "github.com/gesta-db/gesta/api/jsonscan"
)

func _() { var _ func(b []byte, i int) (end int, plain bool) = jsonscan.CheckString }

func _() { var _ func(b []byte, i int) int = jsonscan.CheckValue }

func _() { var _ func(b []byte, i int) int = jsonscan.ClosingQuote }

func _() { var _ func(b []byte, i int) int = jsonscan.SkipSpace }

func _() { var _ func(b []byte, i int) int = jsonscan.ValueEnd }
