package datadir

import (
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"path/filepath"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/cluster"
)

const (
	identityName = "node.yaml"
	identityTemp = identityName + vfs.ReplaceExt
	// FormatVersion is the version of the data directory's format. It only increases.
	FormatVersion = 1
)

// Identity is the node's persistent identity, stored in node.yaml.
type Identity struct {
	Format int `yaml:"format"`
	// NodeID is the node's human-readable name.
	NodeID string `yaml:"node_id"`
	// Incarnation is a random number chosen when the directory is initialized. It is the node's replica ID in every
	// Raft group. A node that loses its directory thus returns as a new replica, never as one that has forgotten its
	// votes.
	Incarnation uint64 `yaml:"-"`
	// ClusterID is empty until the node bootstraps or joins a cluster.
	ClusterID string `yaml:"cluster_id"`
	// Founders are the nodes that bootstrapped the cluster. They are the initial voters of the meta group.
	Founders []cluster.Founder `yaml:"-"`
	// AccessEnforced is true if this node bootstrapped its cluster in enforced mode.
	AccessEnforced bool `yaml:"closed"`
	// Groups lists every Raft group of which the directory has ever had a replica: 0 for the meta group, and otherwise
	// the shard number.
	Groups []uint32 `yaml:"groups,flow"`
}

// identityFile is the serialized form of node.yaml. Check is the CRC32C of the preceding lines. Each founder is encoded
// as its replica ID, node ID and peer address, separated by spaces.
type identityFile struct {
	Identity    `yaml:",inline"`
	Incarnation string   `yaml:"incarnation"`
	Founders    []string `yaml:"founders,flow"`
	Check       string   `yaml:"check"`
}

// newIdentity returns a random identity for a new data directory. If nodeID is empty, it generates one.
func newIdentity(nodeID string, random func() uint64) Identity {
	var incarnation uint64
	for incarnation == 0 { // 0 is not a valid Raft replica ID
		incarnation = random()
	}
	nodeID = cmp.Or(nodeID, fmt.Sprintf("n-%08x", incarnation>>32))
	return Identity{Format: FormatVersion, NodeID: nodeID, Incarnation: incarnation}
}

// RandomIncarnation returns an incarnation from the operating system's random source.
func RandomIncarnation() uint64 {
	var raw [8]byte
	mustRead(raw[:])
	return binary.BigEndian.Uint64(raw[:])
}

// unused reports whether the directory has never belonged to a cluster or held a replica, because the node was rejected
// or reached no peer. Such a node may change its ID, but then gets a new incarnation too, because a cluster may have
// recorded the old one.
func (i Identity) unused() bool { return i.ClusterID == "" && len(i.Groups) == 0 }

// mustRead fills b with random bytes. crypto/rand crashes the program instead of returning an error.
func mustRead(b []byte) { _, _ = rand.Read(b) }

func (i Identity) encode() []byte {
	body := fmt.Sprintf("# Who this node is, and what it has had replicas of. Do not edit it, nor copy it to another node.\nformat: %d\nnode_id: %s\nincarnation: %q\ncluster_id: %q\nfounders: [%s]\ngroups: [%s]\n",
		i.Format, i.NodeID, strconv.FormatUint(i.Incarnation, 16), i.ClusterID, strings.Join(formatFounders(i.Founders), ", "), strings.Join(formatGroups(i.Groups), ", "))
	if i.AccessEnforced {
		body += "closed: true\n"
	}
	return fmt.Appendf(nil, "%scheck: %q\n", body, checksumOf(body))
}

// formatFounders formats each founder as parseFounder expects.
func formatFounders(founders []cluster.Founder) (list []string) {
	for _, f := range founders {
		list = append(list, strconv.Quote(strings.TrimSpace(strconv.FormatUint(f.Replica, 16)+" "+f.Node+" "+f.Peer)))
	}
	return list
}

// parseFounder parses the entry of node.yaml for one of the nodes that bootstrapped the cluster: its replica ID in
// hexadecimal, its node ID and its peer address.
func parseFounder(text string) (f cluster.Founder, err error) {
	id, rest, _ := strings.Cut(text, " ")
	f.Node, f.Peer, _ = strings.Cut(rest, " ")
	f.Replica, err = strconv.ParseUint(id, 16, 64)
	return f, err
}

func formatGroups(groups []uint32) (list []string) {
	for _, g := range groups {
		list = append(list, strconv.FormatUint(uint64(g), 10))
	}
	return list
}

func checksumOf(body string) string {
	return fmt.Sprintf("%08x", crc32.Checksum([]byte(body), crc32.MakeTable(crc32.Castagnoli)))
}

// decodeIdentity parses node.yaml. It checks the format version first, because a newer format may change every other
// field.
func decodeIdentity(name string, text []byte) (Identity, error) {
	var f identityFile
	if err := yaml.Unmarshal(text, &f); err != nil {
		return Identity{}, corruptIdentity(name, "invalid YAML")
	}
	if f.Format > FormatVersion {
		return Identity{}, errs.New(errs.Unsupported, "the data directory was written by a newer version of Gesta (%s has format %d, this version supports %d); use that version or a later one", name, f.Format, FormatVersion).With("file", name)
	}
	body, _, _ := strings.Cut(string(text), "check:")
	incarnation, err := strconv.ParseUint(f.Incarnation, 16, 64)
	if err != nil || incarnation == 0 || f.Format < 1 || f.NodeID == "" || f.Check != checksumOf(body) {
		return Identity{}, corruptIdentity(name, "checksum mismatch")
	}
	f.Identity.Incarnation = incarnation
	for _, text := range f.Founders {
		founder, err := parseFounder(text)
		if err != nil {
			return Identity{}, corruptIdentity(name, "invalid founders list")
		}
		f.Identity.Founders = append(f.Identity.Founders, founder)
	}
	return f.Identity, nil
}

func corruptIdentity(name, reason string) error {
	return errs.New(errs.Corrupt, "%s is corrupt (%s); restore this file from the latest backup of the data directory", name, reason).With("file", name)
}

func readIdentity(fsys vfs.FS, dir string) (Identity, error) {
	name := filepath.Join(dir, identityName)
	f, err := fsys.Open(name)
	if err != nil {
		return Identity{}, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return Identity{}, err
	}
	text := make([]byte, min(size, 64<<10))
	if _, err := f.ReadAt(text, 0); err != nil && err != io.EOF {
		return Identity{}, fmt.Errorf("read %s: %w", name, err)
	}
	return decodeIdentity(name, text)
}

// CheckIdentity validates the node.yaml of a data directory. The error code is corrupt if the file is missing or
// corrupt, and unsupported if a newer version wrote it.
func CheckIdentity(fsys vfs.FS, dir string) error {
	_, err := readIdentity(fsys, dir)
	if isNotExist(err) {
		return corruptIdentity(filepath.Join(dir, identityName), "file not found")
	}
	return err
}

// WriteIdentity replaces node.yaml atomically. See the package documentation.
func WriteIdentity(fsys vfs.FS, dir string, i Identity) error {
	return vfs.Replace(fsys, filepath.Join(dir, identityName), i.encode())
}
