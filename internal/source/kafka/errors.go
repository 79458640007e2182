package kafka

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/source"
)

func stop(format string, args ...any) error {
	return &source.StopError{Message: fmt.Sprintf(format, args...)}
}

// permanentErrors are the broker errors that persist until an operator intervenes.
var permanentErrors = []*kerr.Error{
	kerr.ClusterAuthorizationFailed, kerr.UnsupportedSaslMechanism,
	kerr.IllegalSaslState, kerr.InvalidTopicException, kerr.SecurityDisabled,
}

// classify converts errors that need an operator into a *source.StopError. Gaps and transient errors are returned
// unchanged.
func classify(err error) error {
	switch {
	case err == nil, source.NeedsOperator(err):
		return err
	case kafka.IsLoginRejected(err):
		return &source.StopError{Message: "Kafka rejected the request: " + err.Error(), LoginRejected: true}
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return stop("not authorized: %s; grant the Kafka principal READ and DESCRIBE on the topic", err)
	case slices.ContainsFunc(permanentErrors, func(one *kerr.Error) bool { return errors.Is(err, one) }):
		return stop("Kafka rejected the request: %s", err)
	}
	return err
}
