package runner

import "github.com/gesta-db/gesta/internal/subscription"

// mergedKeys describes why streams with different keys may share their rows in the sink, or returns "".
func (w *worker) mergedKeys() string {
	if sink, ok := w.pipeline.TxSink.(subscription.KeyMerger); ok {
		return sink.MergedKeys()
	}
	return ""
}

// logMergedKeys logs the result of mergedKeys when it changes.
func (w *worker) logMergedKeys() {
	cause := w.mergedKeys()
	if cause != "" && cause != w.loggedMergedKeys {
		w.logger.Warn("a stream may overwrite or delete the rows of another; store the unconverted key in a text column, "+
			"and rebuild the subscription", "cause", cause)
	}
	w.loggedMergedKeys = cause
}
