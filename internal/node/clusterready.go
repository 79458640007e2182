package node

import "slices"

// clusterReady reports whether this node has caught up and can serve requests. If it cannot, the reasons include
// problems with its peer certificate. Otherwise they are warnings. Both include the age of stale access rules.
func (n *Node) clusterReady() (bool, []string) {
	host := n.engine.host
	ok, reasons := host.Ready()
	if ok {
		if rebuilding := n.viewUpgradeReasons(); rebuilding != nil {
			return false, slices.Concat(rebuilding, host.StaleRulesWarning())
		}
		reasons = slices.Concat(reasons, host.StaleRulesWarning(), host.Meta().PauseWarnings())
		if n.starting.gateway.Load() != nil { // n.backups and n.views may not be set earlier
			reasons = slices.Concat(reasons, n.backups.Warnings(), n.viewBuildNotes())
		}
		return ok, reasons
	}
	certProblem := n.certificates.peerCertExpired()
	if host.AccessEnforced() && n.certificates.peers() == nil && len(host.Meta().Members()) > 1 {
		certProblem = "this node has no peer certificate, so other nodes reject it while access control is enabled; set tls.cert, tls.key and tls.peer_ca"
	}
	if certProblem != "" {
		reasons = append([]string{certProblem}, reasons...)
	}
	return ok, append(reasons, host.StaleRulesWarning()...)
}
