package oidc

import "sync"

// tokenCache caches validated tokens by hash, because verifying signatures is slow.
type tokenCache struct {
	mu  sync.Mutex
	all map[[32]byte]*VerifiedToken
}

// maxCachedTokens limits the cache. When it is full, it is cleared.
const maxCachedTokens = 4096

func (k *tokenCache) get(hash [32]byte) *VerifiedToken {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.all[hash]
}

func (k *tokenCache) put(hash [32]byte, p *VerifiedToken) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.all == nil || len(k.all) >= maxCachedTokens {
		k.all = map[[32]byte]*VerifiedToken{}
	}
	k.all[hash] = p
}
