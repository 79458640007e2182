package buffers

import "testing"

func TestLengthsAndSizes(t *testing.T) {
	p := New(10, 100)
	for _, c := range []struct{ length, capacity int }{{0, 10}, {10, 10}, {11, 100}, {100, 100}, {101, 101}} {
		if b := *p.Get(c.length); len(b) != c.length || cap(b) < c.capacity {
			t.Errorf("Get(%d) has length %d and capacity %d; want %d", c.length, len(b), cap(b), c.capacity)
		}
	}
}

// A buffer that has grown is reused only for sizes that it can hold.
func TestReusedBuffersAreLargeEnough(t *testing.T) {
	p := New(10, 100)
	for _, size := range []int{0, 5, 10, 50, 99, 100, 150, 1000} {
		b := make([]byte, size)
		p.Put(&b)
	}
	for range 20 {
		for _, n := range []int{10, 100} {
			if b := *p.Get(n); len(b) != n || cap(b) > 199 {
				t.Fatalf("Get(%d) has length %d and capacity %d", n, len(b), cap(b))
			}
		}
	}
}
