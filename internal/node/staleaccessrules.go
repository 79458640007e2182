package node

import (
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/cluster"
)

// staleRulesWarning reports the age of the access rules on a node that has lost contact with the cluster. It returns
// nil if the rules are current or are not enforced.
func staleRulesWarning(h *cluster.Host) (why []string) {
	if apart := h.IsolatedFor(); apart > 0 && h.AccessEnforced() {
		why = append(why, fmt.Sprintf("this node's access rules were last updated at least %s ago; tokens revoked and subjects blocked since then are still accepted", apart.Truncate(time.Second)))
	}
	return why
}
