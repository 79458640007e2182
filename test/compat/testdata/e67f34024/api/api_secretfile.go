// Code generated from github.com/gesta-db/gesta/api/secretfile as it was released. DO NOT EDIT.

package api

import (
	tls "crypto/tls"
	secretfile "github.com/gesta-db/gesta/api/secretfile"
)

func _() { var _ func(data []byte) []byte = secretfile.Decode }

func _() { var _ func(certFile string, keyFile string) (tls.Certificate, error) = secretfile.KeyPair }

func _() { var _ func(name string) ([]byte, error) = secretfile.Read }
