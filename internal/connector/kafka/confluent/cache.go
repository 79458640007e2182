package confluent

// The size of a cache is measured by the text of its schemas, plus a fixed cost for each.
const (
	maxCacheBytes = 16 << 20
	entryBytes    = 4 << 10
)

// cache holds compiled schemas. When it is full, it evicts arbitrary entries. The zero value is empty.
type cache[K comparable, V any] struct {
	entries map[K]cached[V]
	size    int
}

type cached[V any] struct {
	value V
	size  int
}

func (c *cache[K, V]) get(key K) (V, bool) {
	e, ok := c.entries[key]
	return e.value, ok
}

func (c *cache[K, V]) put(key K, value V, size int) {
	if c.entries == nil {
		c.entries = map[K]cached[V]{}
	}
	c.remove(key)
	for other := range c.entries {
		if c.size+size <= maxCacheBytes {
			break
		}
		c.remove(other)
	}
	c.entries[key], c.size = cached[V]{value, size}, c.size+size
}

func (c *cache[K, V]) remove(key K) {
	c.size -= c.entries[key].size
	delete(c.entries, key)
}

// sizeOf returns what a schema counts toward the size of a cache.
func sizeOf(d *document, references []file) int {
	size := entryBytes + len(d.Schema)
	for _, f := range references {
		size += len(f.text)
	}
	return size
}
