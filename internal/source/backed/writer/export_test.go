package writer

import "time"

// SetPollInterval changes how often Kafka topics are inspected.
func SetPollInterval(d time.Duration) { pollInterval = d }
