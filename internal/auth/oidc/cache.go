package oidc

import "sync"

// proofCache caches validated tokens by hash, because verifying signatures is slow.
type proofCache struct {
	mu  sync.Mutex
	all map[[32]byte]*Proof
}

// maxCachedProofs limits the cache. When it is full, it is cleared.
const maxCachedProofs = 4096

func (k *proofCache) get(hash [32]byte) *Proof {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.all[hash]
}

func (k *proofCache) put(hash [32]byte, p *Proof) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.all == nil || len(k.all) >= maxCachedProofs {
		k.all = map[[32]byte]*Proof{}
	}
	k.all[hash] = p
}
