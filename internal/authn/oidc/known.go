package oidc

import "sync"

// known remembers what tokens proved, by their hashes: signatures take long to check.
type known struct {
	mu  sync.Mutex
	all map[[32]byte]*Proof
}

// mostKnown bounds them; when there are more, all are judged anew.
const mostKnown = 4096

func (k *known) get(hash [32]byte) *Proof {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.all[hash]
}

func (k *known) put(hash [32]byte, p *Proof) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.all == nil || len(k.all) >= mostKnown {
		k.all = map[[32]byte]*Proof{}
	}
	k.all[hash] = p
}
