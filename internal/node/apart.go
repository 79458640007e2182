package node

import (
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/cluster"
)

// outdated says how old the rules are to which a node holds callers that has lost the others; empty: they are new, or refuse nobody.
func outdated(h *cluster.Host) (why []string) {
	if apart := h.Apart(); apart > 0 && h.Closed() {
		why = append(why, fmt.Sprintf("this node's access rules were last updated at least %s ago; tokens revoked and subjects blocked since then are still accepted", apart.Truncate(time.Second)))
	}
	return why
}
