package resource

import (
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/lazy"
)

// Backup continuously copies the cluster's events and metadata to a directory or an S3-compatible bucket. A new cluster
// can be restored from it to any time within the retention window.
type Backup struct {
	// To is the location of the repository. Set either directory or s3.
	To BackupLocation `json:"to"`
	// Every is the interval between uploads, from 1s to 1h. If all nodes are lost, so are the writes of about this
	// long.
	Every Duration `json:"every,omitempty" default:"5s"`
	// Keep specifies how long backups are retained.
	Keep *BackupRetention `json:"keep,omitempty" default:"{}"`
	// Encryption encrypts all objects before they are uploaded. It cannot be added to or removed from an existing
	// repository. Default: no encryption.
	Encryption *BackupEncryption `json:"encryption,omitempty"`
	// UnsafeNoFencing accepts a store that ignores conditional writes. A deposed leader or a clone of the cluster can
	// then overwrite checkpoints, which can make the backup unusable.
	UnsafeNoFencing bool `json:"unsafe_no_fencing,omitempty"`
}

// BackupLocation is the location of a backup repository.
type BackupLocation struct {
	// Directory is the absolute path of an existing directory. In a cluster, all nodes must mount the same directory.
	Directory string `json:"directory,omitempty"`
	// S3 is a bucket of Amazon S3 or of a compatible store.
	S3 *BackupS3 `json:"s3,omitempty"`
}

// BackupS3 is a location in an S3-compatible store.
type BackupS3 struct {
	// Bucket is the name of an existing bucket.
	Bucket string `json:"bucket"`
	// Prefix is the path of the repository within the bucket. Default: the root of the bucket.
	Prefix string `json:"prefix,omitempty"`
	// Endpoint is the URL of the store, such as https://s3.example.org. Default: Amazon S3.
	Endpoint string `json:"endpoint,omitempty"`
	// Region is the bucket's region. Default: the region that the store reports.
	Region string `json:"region,omitempty"`
	// Credentials is a secret that holds `ACCESS_KEY_ID:SECRET_ACCESS_KEY`. Default: the node's AWS environment
	// variables, web identity or instance role.
	Credentials Text `json:"credentials,omitzero"`
	// CA is the absolute path, on each node, of the CA certificates that sign the store's certificate. Default: the
	// system roots and the file that AWS_CA_BUNDLE names.
	CA string `json:"ca,omitempty"`
}

// BackupRetention is the retention policy of a backup.
type BackupRetention struct {
	// Window is how far back any time can be restored. The minimum is 1h.
	Window Duration `json:"window,omitempty" default:"14d"`
	// Monthly is the number of months for which one restore point is kept in addition to the window.
	Monthly int `json:"monthly,omitempty" max:"1200"`
}

// BackupEncryption configures the encryption of a repository.
type BackupEncryption struct {
	// Key is a secret that holds the encryption key. Keep a copy outside the cluster: a restore is impossible without
	// it. To change the key, apply a list of the new and the old key, and then the new key alone.
	Key Texts `json:"key"`
}

// The limits of a backup's intervals.
const (
	minBackupInterval = Duration(time.Second)
	maxBackupInterval = Duration(time.Hour)
	minBackupWindow   = Duration(time.Hour)
)

// Backup parses the current version of a backup, with defaults applied.
func (r *Resource) Backup() (*Backup, error) {
	body, err := Parse(KindBackup, r.Version().Spec)
	if err != nil {
		return nil, err
	}
	return body.(*Backup), nil
}

// String returns the directory, or the URL s3://BUCKET/PREFIX.
func (l BackupLocation) String() string {
	if l.S3 == nil {
		return l.Directory
	}
	return "s3://" + path.Join(l.S3.Bucket, l.S3.Prefix)
}

// Overlaps reports whether two locations are the same, or one contains the other.
func (l BackupLocation) Overlaps(other BackupLocation) bool {
	if l.S3 != nil && other.S3 != nil && strings.TrimRight(l.S3.Endpoint, "/") != strings.TrimRight(other.S3.Endpoint, "/") {
		return false
	}
	a, b := path.Clean(l.String())+"/", path.Clean(other.String())+"/"
	return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
}

func (b *Backup) setDefaults() {}

func (b *Backup) check(report reportFunc) {
	switch dir := b.To.Directory; {
	case (dir == "") == (b.To.S3 == nil):
		report("to", "must have either directory or s3")
	case b.To.S3 != nil:
		b.To.S3.check(report)
	case !path.IsAbs(dir) && !windowsPath.MatchString(dir):
		report("to.directory", "is %.80q; it must be an absolute path that is valid on every node", dir)
	}
	if b.Every < minBackupInterval || b.Every > maxBackupInterval {
		report("every", "is %s; it must be between %s and %s", b.Every, minBackupInterval, maxBackupInterval)
	}
	if b.Keep.Window < minBackupWindow {
		report("keep.window", "is %s; the minimum is %s", b.Keep.Window, minBackupWindow)
	}
	if e := b.Encryption; e != nil && (len(e.Key) == 0 || slices.ContainsFunc(e.Key, func(t Text) bool { return t.Secret == "" })) {
		report("encryption.key", "must refer to a secret, because resources are stored unencrypted on the nodes: {secret: NAME}")
	}
	checkTexts(b, report)
}

var bucketName = lazy.Regexp(`^[A-Za-z0-9][A-Za-z0-9._-]{1,61}[A-Za-z0-9]$`)

func (s *BackupS3) check(report reportFunc) {
	if !bucketName().MatchString(s.Bucket) {
		report("to.s3.bucket", "is %.80q, which is not a bucket name; specify a path within the bucket as prefix", s.Bucket)
	}
	if p := strings.Trim(s.Prefix, "/"); p != "" && path.Clean("/"+p) != "/"+p {
		report("to.s3.prefix", "is %.80q; it must be a path such as backups/gesta, without empty, . or .. elements", s.Prefix)
	}
	if s.Endpoint != "" {
		if at, err := url.Parse(s.Endpoint); err != nil || !isWebURL(at) || strings.Trim(at.Path, "/") != "" || at.RawQuery != "" {
			report("to.s3.endpoint", "must be an HTTP or HTTPS URL without credentials or a path, such as https://s3.example.org")
		}
	}
	if s.CA != "" && !path.IsAbs(s.CA) && !windowsPath.MatchString(s.CA) {
		report("to.s3.ca", "is %.80q; it must be an absolute path that is valid on every node", s.CA)
	}
	if s.CA != "" && strings.HasPrefix(s.Endpoint, "http://") {
		report("to.s3.ca", "requires an HTTPS endpoint")
	}
	if s.Credentials.Value != "" {
		report("to.s3.credentials", "must refer to a secret, because resources are copied into the backup: {secret: NAME}")
	}
}
