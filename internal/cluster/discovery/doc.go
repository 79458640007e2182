// Package discovery finds the addresses of a node's peers, by the method that one setting selects:
//
//	static:a:7090,b:7090                               a fixed list
//	dns:gesta-peers:7090                               the A and AAAA records of a name, with a fixed port
//	srv:gesta-peers                                    the SRV records of _gesta-peer._tcp.gesta-peers
//	kubernetes:app=gesta[,namespace=prod][,port=peer]  the pods with these labels, from the Kubernetes API
//
// A result is a sorted list of distinct HOST:PORT addresses. It is never empty: finding nothing is an error that states
// what was queried. Results are not cached, so callers should query again, and nothing is queried before Seeds is
// called.
//
// The addresses are only seeds to contact; Raft determines the membership. They may include the node's own address and
// addresses on which nothing listens.
//
// A result has at most 100 addresses, because a name or selector that matches more is a mistake. A lookup ends with its
// context, or after 5 seconds (dns, srv) or 10 seconds (kubernetes).
package discovery
