// Package stabletext quotes text in the same way in every release, for hashes that are stored.
package stabletext
