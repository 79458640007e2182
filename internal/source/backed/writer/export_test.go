package writer

import "time"

// LookEvery has topics looked at more often.
func LookEvery(d time.Duration) { pollInterval = d }
