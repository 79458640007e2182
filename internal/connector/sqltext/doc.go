// Package sqltext converts values between the format of row events and the text that SQL databases use.
package sqltext
