// Package openapi checks the OpenAPI document and a node's responses with a third-party validator. It contains only
// tests. They are in a separate module so that Gesta does not depend on the validator.
package openapi
