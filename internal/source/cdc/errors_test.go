package cdc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"testing"
)

// Classification flattens an error to its text, but apply must still recognize a slow database.
func TestCheckErrorKeepsTimeouts(t *testing.T) {
	for cause, want := range map[error]bool{context.DeadlineExceeded: true, os.ErrDeadlineExceeded: true, io.EOF: false} {
		err := CheckError(fmt.Errorf("query: %w", cause), errors.New("redacted"))
		if errors.Is(err, context.DeadlineExceeded) != want {
			t.Errorf("%v became %v", cause, err)
		}
	}
}
