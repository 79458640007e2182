package writer

import "time"

// SetPollInterval changes how often Kafka topics are inspected.
func LookEvery(d time.Duration) { pollInterval = d }
