// Code generated from github.com/gesta-db/gesta/api/jsonwalk as it was released. DO NOT EDIT.

package api

import (
	jsonwalk "github.com/gesta-db/gesta/api/jsonwalk"
)

func _(v *jsonwalk.Elements) {
	var _ func(*jsonwalk.Elements) (value []byte, ok bool) = (*jsonwalk.Elements).Next
}

func _() { var _ func(v []byte) (w jsonwalk.Elements, ok bool) = jsonwalk.List }

func _(v *jsonwalk.Members) {
	var _ func(*jsonwalk.Members) (name []byte, value []byte, ok bool) = (*jsonwalk.Members).Next
}

func _() { var _ func(v []byte) (w jsonwalk.Members, ok bool) = jsonwalk.Object }

func _() { var _ func(v []byte) []byte = jsonwalk.Unquote }

func _() { var _ func(name []byte) []byte = jsonwalk.UnquoteName }
