// Code generated from github.com/gesta-db/gesta/api/jsondata as it was released. DO NOT EDIT.

package api

import (
	jsondata "github.com/gesta-db/gesta/api/jsondata"
)

func _() { var _ func(dst []byte, data []byte) ([]byte, bool) = jsondata.AppendLine }

func _() {
	var _ func(data []byte, declared string) (kept []byte, contentType string, err error) = jsondata.Classify
}

func _() { var _ func(contentType string) bool = jsondata.IsType }

func _() { var _ func(data []byte) ([]byte, error) = jsondata.Parse }

func _() { var _ func(a []byte, b []byte) bool = jsondata.Same }

func _() { var _ func(data []byte) ([]byte, error) = jsondata.Text }

const _ = jsondata.TypeBytes

var _ = map[bool]string{false: `the value of jsondata.TypeBytes changed`, jsondata.TypeBytes == "application/octet-stream": ``}

const _ = jsondata.TypeJSON

var _ = map[bool]string{false: `the value of jsondata.TypeJSON changed`, jsondata.TypeJSON == "application/json": ``}

const _ = jsondata.TypeText

var _ = map[bool]string{false: `the value of jsondata.TypeText changed`, jsondata.TypeText == "text/plain": ``}

func _() { var _ func(b []byte) bool = jsondata.Valid }

func _() { var _ func(data []byte) []byte = jsondata.Value }
