package longlock

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestHoldersTakeTurnsInVirtualTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		var m Mutex
		var holders sync.WaitGroup
		for range 3 {
			holders.Go(func() {
				m.Lock()
				defer m.Unlock()
				<-time.After(time.Second)
			})
		}
		holders.Wait()
		if took := time.Since(start); took != 3*time.Second {
			t.Errorf("three holders of one second each took %v", took)
		}
	})
}
