// Package stabletext quotes text and changes its case in the same way in every release, for values and hashes that are stored.
package stabletext
