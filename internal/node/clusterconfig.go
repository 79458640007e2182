package node

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/base/text/usertext"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/cluster/meta"
)

// ClusterConfig holds the settings that determine how a node bootstraps or joins a cluster, and what it advertises.
type ClusterConfig struct {
	Name          string // display name of the cluster; may be empty
	NodeID        string // if empty, generated when the data directory is created
	PeerListen    string // HOST:PORT of the peer listener; if empty, the node is standalone
	PeerAdvertise string // advertised peer address; defaults to peer_listen
	Advertise     string // advertised gRPC address; defaults to grpc
	HTTPAdvertise string // advertised HTTP address; defaults to http
	Initial       string // ID=HOST:PORT,… of the nodes that bootstrap the cluster
	Join          string // HOST:PORT,… of members of the cluster to join
	JoinWait      bool   // wait until an operator has added the node
	Discover      string // discovery method for the nodes to join
	Founders      int64  // number of nodes that bootstrap the cluster; 0 only joins
	Zone          string // failure domain
	Replication   int64  // replication factor of new shards
	PeerCA        string // PEM file of the CAs that sign peer certificates
	PeerCert      string // PEM file of the peer certificate; defaults to the client-facing one
	PeerKey       string // PEM file
}

// maxFounders is the upper bound of the founders setting. It exceeds any practical cluster size.
const maxFounders = 100

// maxClusterName is the maximum number of characters in the cluster_name setting.
const maxClusterName = 63

func clusterFields() []Field {
	return []Field{
		text(Field{Name: "cluster_name", Kind: Text, Range: "up to 63 printable characters", Help: "display name of the cluster in the web console, such as production. Use the same name on every node. It is visible without authentication"},
			func(c *Config) *string { return &c.Cluster.Name }),
		text(Field{Name: "node_id", Kind: Text, Range: "up to 63 letters, digits, hyphens, underscores and dots", Help: "unique ID of this node in the cluster; generated randomly if unset. It cannot change after the node has joined a cluster"},
			func(c *Config) *string { return &c.Cluster.NodeID }),
		text(Field{Name: "peer_listen", Kind: Address, Help: "listen address for traffic between nodes. If unset, the node runs standalone. A non-loopback address requires either tls.cert, tls.key and tls.peer_ca, or --insecure",
			Reason: "a standalone node does not need a peer port"},
			func(c *Config) *string { return &c.Cluster.PeerListen }),
		text(Field{Name: "peer_advertise", Kind: Address, Help: "peer address advertised to other nodes (default: peer_listen)"},
			func(c *Config) *string { return &c.Cluster.PeerAdvertise }),
		text(Field{Name: "advertise", Kind: Address, Help: "address advertised to gRPC clients (default: grpc)"},
			func(c *Config) *string { return &c.Cluster.Advertise }),
		text(Field{Name: "http_advertise", Kind: Address, Help: "address advertised to HTTP clients (default: http)"},
			func(c *Config) *string { return &c.Cluster.HTTPAdvertise }),
		text(Field{Name: "initial_members", Kind: Text, List: true, Range: "comma-separated ID=HOST:PORT entries, including this node", Help: "nodes that bootstrap a new cluster, each with its node_id and peer address. Use the same list on every node. A node that is not listed needs --join or --discover. Applies only to a new data directory"},
			func(c *Config) *string { return &c.Cluster.Initial }),
		text(Field{Name: "join", Kind: Text, List: true, Range: "comma-separated HOST:PORT entries", Help: "peer addresses of an existing cluster to join. Applies only to a new data directory"},
			func(c *Config) *string { return &c.Cluster.Join }),
		boolean(Field{Name: "join_wait", Default: "false", Help: "wait to be admitted with gesta cluster add instead of joining automatically"},
			func(c *Config) *bool { return &c.Cluster.JoinWait }),
		text(Field{Name: "discover", Kind: Text, Range: "static:HOST:PORT,…, dns:NAME:PORT, srv:NAME or kubernetes:LABEL=VALUE[,namespace=NAMESPACE][,port=NAME]", Help: "service discovery method for finding the nodes to join if --join is not set"},
			func(c *Config) *string { return &c.Cluster.Discover }),
		count(Field{Name: "founders", Default: "0", Range: "0 to 100", Help: "number of nodes, found through --discover or --join, that bootstrap a new cluster. With 0, the node only joins an existing cluster. Applies only to a new data directory"},
			func(c *Config) *int64 { return &c.Cluster.Founders }),
		text(Field{Name: "zone", Kind: Text, Help: "failure domain of this node, such as a rack or availability zone. Replicas are spread across zones"},
			func(c *Config) *string { return &c.Cluster.Zone }),
		count(Field{Name: "replication", Default: "3", Range: "1, 3 or 5", Help: "replication factor for new shards, reached once the cluster has enough nodes. Use gesta shards replicate to change an existing shard"},
			func(c *Config) *int64 { return &c.Cluster.Replication }),
		text(Field{Name: "tls.peer_ca", Kind: Path, Help: "PEM CA certificates for verifying other nodes. Enables mutual TLS between nodes, using tls.peer_cert and tls.peer_key or else tls.cert and tls.key. The file is reloaded when it changes, and the previous CAs remain trusted for one hour"},
			func(c *Config) *string { return &c.Cluster.PeerCA }),
		text(Field{Name: "tls.peer_cert", Kind: Path, Help: "PEM certificate chain presented to other nodes, valid for both server and client authentication, and reloaded when the file changes. Requires tls.peer_key and tls.peer_ca (default: tls.cert)",
			Reason: "nodes are TLS clients of each other, and public CAs no longer issue client certificates"},
			func(c *Config) *string { return &c.Cluster.PeerCert }),
		text(Field{Name: "tls.peer_key", Kind: Path, Help: "PEM private key for tls.peer_cert"},
			func(c *Config) *string { return &c.Cluster.PeerKey }),
	}
}

func (c *Config) checkCluster() error {
	k := &c.Cluster
	for _, a := range []struct{ name, addr string }{
		{"peer_listen", k.PeerListen}, {"peer_advertise", k.PeerAdvertise}, {"advertise", k.Advertise}, {"http_advertise", k.HTTPAdvertise},
	} {
		if a.addr == "" {
			continue
		}
		if err := checkAddress(a.name, a.addr); err != nil {
			return err
		}
	}
	if !utf8.ValidString(k.Name) || utf8.RuneCountInString(k.Name) > maxClusterName || strings.ContainsFunc(k.Name, usertext.IsHidden) {
		return invalidSetting("cluster_name", "is %.80q; it must have at most %d printable characters", k.Name, maxClusterName)
	}
	if k.Replication != 1 && k.Replication != 3 && k.Replication != 5 {
		return invalidSetting("replication", "is %d; it must be 1, 3 or 5, because an even number of replicas adds no fault tolerance", k.Replication)
	}
	if err := checkNodeID(k.NodeID); k.NodeID != "" && err != nil {
		return err
	}
	if k.PeerListen == "" && (k.Initial != "" || k.Join != "" || k.Discover != "") {
		return invalidSetting("peer_listen", "is not set; a cluster node must listen for its peers, for example with --peer-listen 127.0.0.1:7090")
	}
	if k.PeerCA != "" && c.TLSCert == "" && k.PeerCert == "" {
		return invalidSetting("tls.peer_ca", "requires tls.cert and tls.key, because nodes use mutual TLS")
	}
	if k.JoinWait && k.Join == "" && k.Discover == "" {
		return invalidSetting("join_wait", "requires join or discover to locate the cluster")
	}
	if k.Founders != 0 && (k.Founders < 0 || k.Founders > maxFounders || k.Join == "" && k.Discover == "" || k.Initial != "") {
		return invalidSetting("founders", "is %d; it must be from 0 to %d, requires discover or join, and cannot be combined with initial_members", k.Founders, maxFounders)
	}
	_, err := c.seeds()
	return err
}

func checkNodeID(id string) error {
	if len(id) > 63 || id == "" || strings.Trim(id, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.") != "" {
		return invalidSetting("node_id", "is %q; use up to 63 letters, digits, hyphens, underscores and dots", id)
	}
	return nil
}

// seeds parses and validates initial_members.
func (c *Config) seeds() (seeds []cluster.Seed, err error) {
	seen := map[string]bool{}
	for _, one := range splitList(c.Cluster.Initial) {
		id, addr, ok := strings.Cut(one, "=")
		if !ok {
			return nil, invalidSetting("initial_members", "has invalid entry %q; use ID=HOST:PORT, for example n1=10.0.0.1:7090,n2=10.0.0.2:7090,n3=10.0.0.3:7090", one)
		}
		if err := checkNodeID(id); err != nil {
			return nil, invalidSetting("initial_members", "has invalid node ID %q; use up to 63 letters, digits, hyphens, underscores and dots", id)
		}
		if err := checkAddress("initial_members", addr); err != nil {
			return nil, err
		}
		if seen[id] || seen[addr] {
			return nil, invalidSetting("initial_members", "has a duplicate ID or address in %s", one)
		}
		seen[id], seen[addr] = true, true
		seeds = append(seeds, cluster.Seed{Node: id, Addr: addr})
	}
	switch {
	case len(seeds) == 0:
		return nil, nil
	case c.Cluster.NodeID == "":
		return nil, invalidSetting("node_id", "is not set; with --initial-members, each node must use its ID from that list")
	case !seen[c.Cluster.NodeID] && (c.Cluster.Join != "" || c.Cluster.Discover != ""):
		return nil, nil // this node joins after bootstrap
	case !seen[c.Cluster.NodeID]:
		return nil, invalidSetting("initial_members", "does not include this node (%s); use the same complete list on every node", c.Cluster.NodeID)
	}
	return seeds, nil
}

// bootstrapOptions returns how a node with a new data directory bootstraps or joins its cluster.
func (c *Config) bootstrapOptions(discover func(string) (func(context.Context) ([]string, error), error)) (f cluster.BootstrapConfig, err error) {
	if f.Initial, err = c.seeds(); err != nil {
		return f, err
	}
	f.Wait, f.Count = c.Cluster.JoinWait, int(c.Cluster.Founders)
	switch list := splitList(c.Cluster.Join); {
	case len(list) > 0:
		for _, addr := range list {
			if err := checkAddress("join", addr); err != nil {
				return f, err
			}
		}
		f.Join = func(context.Context) ([]string, error) { return list, nil }
	case c.Cluster.Discover != "":
		f.Join, err = discover(c.Cluster.Discover)
	}
	return f, err
}

// checkListed rejects a list of initial members that has the wrong address for this node. The node would otherwise
// bootstrap the cluster while the others wait for it forever. Host names are not resolved, because they may resolve
// differently on other nodes.
func checkListed(self meta.Member, initial []cluster.Seed) error {
	i := slices.IndexFunc(initial, func(s cluster.Seed) bool { return s.Node == self.Node })
	if i < 0 || mayBeSameAddress(initial[i].Addr, self.Peer) {
		return nil
	}
	return invalidSetting("initial_members", "lists node %s at %s, but its advertised peer address is %s; correct the list on every node, or start this node with --peer-advertise %s", self.Node, initial[i].Addr, self.Peer, initial[i].Addr)
}

// mayBeSameAddress reports whether two addresses could be the same: their ports are equal, and so are their hosts if
// both are IP addresses.
func mayBeSameAddress(a, b string) bool {
	hostA, portA, _ := net.SplitHostPort(a)
	hostB, portB, _ := net.SplitHostPort(b)
	ipA, ipB := net.ParseIP(hostA), net.ParseIP(hostB)
	return portA == portB && (ipA == nil || ipB == nil || ipA.Equal(ipB))
}

// advertised returns the configured address if there is one, and otherwise the listener's bound address.
func advertised(set string, ln net.Listener) string {
	if set != "" || ln == nil {
		return set
	}
	return ln.Addr().String()
}

// checkAdvertised rejects an address that other nodes cannot dial, such as a wildcard host or port 0.
func checkAdvertised(name, addr string) error {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return invalidSetting(name, "is %q; expected HOST:PORT", addr)
	}
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		return invalidSetting(name, "is required when the node listens on all interfaces; set it to the address that other nodes use to reach this one, in the form HOST:%s", port)
	}
	if n, err := strconv.Atoi(port); err != nil || n == 0 {
		return invalidSetting(name, "is %q; it must include a nonzero port", addr)
	}
	return nil
}
