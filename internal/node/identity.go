package node

import (
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"io"
	"path/filepath"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/vfs"
)

const (
	identityName = "node.yaml"
	identityTemp = identityName + vfs.ReplaceExt
	// FormatVersion is the data folder's; it only goes up.
	FormatVersion = 1
)

// Identity is who the node is: what node.yaml holds.
type Identity struct {
	Format int `yaml:"format"`
	// NodeID names the node to people and in status.
	NodeID string `yaml:"node_id"`
	// Incarnation is drawn when the folder is made and is the replica's number in every Raft group: a folder that was lost and made
	// anew is another replica, never one that forgot its votes.
	Incarnation uint64 `yaml:"-"`
	// ClusterID is empty while the folder belongs to no cluster.
	ClusterID string `yaml:"cluster_id"`
	// Founders founded the cluster: their replicas are the first voters of the meta group.
	Founders []cluster.Founder `yaml:"-"`
	// Closed: the folder founded its cluster closed.
	Closed bool `yaml:"closed"`
	// Groups are those of which the folder has ever had a replica: 0 for the meta group, and shards by their numbers.
	Groups []uint32 `yaml:"groups,flow"`
}

// identityFile is node.yaml's form. Check is the CRC32C of the lines before it. A founder is its replica's number, its name and its address.
type identityFile struct {
	Identity    `yaml:",inline"`
	Incarnation string   `yaml:"incarnation"`
	Founders    []string `yaml:"founders,flow"`
	Check       string   `yaml:"check"`
}

// newIdentity draws who a new folder is. Without a name it gets one.
func newIdentity(nodeID string) Identity {
	var raw [8]byte
	for binary.BigEndian.Uint64(raw[:]) == 0 { // Raft knows no replica 0
		mustRead(raw[:])
	}
	return Identity{Format: FormatVersion, NodeID: cmp.Or(nodeID, "n-"+hex.EncodeToString(raw[:4])), Incarnation: binary.BigEndian.Uint64(raw[:])}
}

// unused tells that the folder never belonged to a cluster, nor held anything: its node was refused, or nobody answered it. Under another
// name it is another node, with a number of its own, for a cluster may have noted the old one.
func (i Identity) unused() bool { return i.ClusterID == "" && len(i.Groups) == 0 }

// mustRead: crypto/rand ends the program rather than fail.
func mustRead(b []byte) { _, _ = rand.Read(b) }

func (i Identity) encode() []byte {
	body := fmt.Sprintf("# Who this node is, and what it has had replicas of. Do not edit it, nor copy it to another node.\nformat: %d\nnode_id: %s\nincarnation: %q\ncluster_id: %q\nfounders: [%s]\ngroups: [%s]\n",
		i.Format, i.NodeID, strconv.FormatUint(i.Incarnation, 16), i.ClusterID, strings.Join(foundersText(i.Founders), ", "), strings.Join(numbers(i.Groups), ", "))
	if i.Closed {
		body += "closed: true\n"
	}
	return fmt.Appendf(nil, "%scheck: %q\n", body, checkOf(body))
}

func foundersText(founders []cluster.Founder) (list []string) {
	for _, f := range founders {
		list = append(list, strconv.Quote(strings.TrimSpace(strconv.FormatUint(f.Replica, 16)+" "+f.Node+" "+f.Peer)))
	}
	return list
}

func parseFounder(text string) (f cluster.Founder, err error) {
	id, rest, _ := strings.Cut(text, " ")
	f.Node, f.Peer, _ = strings.Cut(rest, " ")
	f.Replica, err = strconv.ParseUint(id, 16, 64)
	return f, err
}

func numbers(groups []uint32) (list []string) {
	for _, g := range groups {
		list = append(list, strconv.FormatUint(uint64(g), 10))
	}
	return list
}

func checkOf(body string) string {
	return fmt.Sprintf("%08x", crc32.Checksum([]byte(body), crc32.MakeTable(crc32.Castagnoli)))
}

// decodeIdentity reads node.yaml's text. The format comes first: a newer one may have changed everything else.
func decodeIdentity(name string, text []byte) (Identity, error) {
	var f identityFile
	if err := yaml.Unmarshal(text, &f); err != nil {
		return Identity{}, damagedIdentity(name, "invalid YAML")
	}
	if f.Format > FormatVersion {
		return Identity{}, errs.New(errs.Unsupported, "the data directory was written by a newer version of Gesta (%s has format %d, this version supports %d); use that version or a later one", name, f.Format, FormatVersion).With("file", name)
	}
	body, _, _ := strings.Cut(string(text), "check:")
	incarnation, err := strconv.ParseUint(f.Incarnation, 16, 64)
	if err != nil || incarnation == 0 || f.Format < 1 || f.NodeID == "" || f.Check != checkOf(body) {
		return Identity{}, damagedIdentity(name, "checksum mismatch")
	}
	f.Identity.Incarnation = incarnation
	for _, text := range f.Founders {
		founder, err := parseFounder(text)
		if err != nil {
			return Identity{}, damagedIdentity(name, "invalid founders list")
		}
		f.Identity.Founders = append(f.Identity.Founders, founder)
	}
	return f.Identity, nil
}

func damagedIdentity(name, why string) error {
	return errs.New(errs.Corrupt, "%s is corrupt (%s); restore this file from the latest backup of the data directory", name, why).With("file", name)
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

// CheckIdentity tells what is wrong with a data folder's node.yaml: corrupt when it is missing or damaged, unsupported when a newer
// version wrote the folder.
func CheckIdentity(fsys vfs.FS, dir string) error {
	_, err := readIdentity(fsys, dir)
	if isNotExist(err) {
		return damagedIdentity(filepath.Join(dir, identityName), "file not found")
	}
	return err
}

// writeIdentity makes node.yaml whole or not at all: see the package document.
func writeIdentity(fsys vfs.FS, dir string, i Identity) error {
	return vfs.Replace(fsys, filepath.Join(dir, identityName), i.encode())
}
