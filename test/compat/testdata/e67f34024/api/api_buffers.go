// Code generated from github.com/gesta-db/gesta/api/buffers as it was released. DO NOT EDIT.

package api

import (
	buffers "github.com/gesta-db/gesta/api/buffers"
)

func _() { var _ func(sizes ...int) *buffers.Pool = buffers.New }

func _(v *buffers.Pool) {
	var _ func(*buffers.Pool, int) *[]byte = (*buffers.Pool).Get
	var _ func(*buffers.Pool, *[]byte) = (*buffers.Pool).Put
}
