// Package s3 implements an object store on a bucket of Amazon S3 or a compatible service. Each object is one plain PUT
// with Content-MD5, because compatible services differ in multipart uploads and in newer checksums.
package s3

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/gesta-db/gesta/api/secretfile"
	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/base/errs"
)

const (
	defaultEndpoint = "https://s3.amazonaws.com"
	// maxAttempts limits the library's attempts for one request. Callers retry with their own backoff.
	maxAttempts = 3
	// requestTimeout ends a transfer that has stalled.
	requestTimeout = 10 * time.Minute
	// idleTimeout ends a download that receives nothing, so that it can be retried.
	idleTimeout = time.Minute
	// credentialsTimeout limits a request for the credentials of a role.
	credentialsTimeout = 10 * time.Second
)

// Config specifies a bucket.
type Config struct {
	// Endpoint is an http or https URL without a path. It defaults to Amazon S3.
	Endpoint string
	// Region is looked up if it is empty.
	Region string
	Bucket string
	// Prefix is the directory in the bucket that holds the objects.
	Prefix string
	// Without an access key, the credentials come from the AWS_* environment variables, a web identity, or the role of
	// the container or instance.
	AccessKeyID, SecretAccessKey, SessionToken string
	// CA holds PEM certificates to trust instead of the system's and those in the file that AWS_CA_BUNDLE names.
	CA []byte
}

// Store is an objects.Store in a bucket.
type Store struct {
	client    client
	transport *http.Transport
	bucket    string
	prefix    string // empty, or ends with a slash
}

// client holds the methods of a minio.Client that the store calls. If a Store referred to that type, reflection could
// reach it, and the linker would keep all its methods, which add more than 1 MiB to the binary.
type client struct {
	put    func(ctx context.Context, bucket, key string, data io.Reader, size int64, o minio.PutObjectOptions) (minio.UploadInfo, error)
	get    func(ctx context.Context, bucket, key string, o minio.GetObjectOptions) (io.ReadCloser, minio.ObjectInfo, http.Header, error)
	list   func(ctx context.Context, bucket string, o minio.ListObjectsOptions) iter.Seq[minio.ObjectInfo]
	remove func(ctx context.Context, bucket, key string, o minio.RemoveObjectOptions) error
}

// New returns the store for a bucket, or errs.Invalid. It sends no request.
func New(c Config) (*Store, error) {
	if c.Endpoint == "" {
		c.Endpoint = defaultEndpoint
	}
	endpoint, err := url.Parse(c.Endpoint)
	if err != nil || endpoint.Scheme != "http" && endpoint.Scheme != "https" || endpoint.Host == "" ||
		strings.TrimSuffix(c.Endpoint, "/") != endpoint.Scheme+"://"+endpoint.Host {
		// The URL is not quoted, because it may contain a password.
		return nil, errInvalid("endpoint", "the S3 endpoint must have the form https://HOST or http://HOST:PORT, without a user, bucket or path")
	}
	if err := s3utils.CheckValidBucketName(c.Bucket); err != nil {
		return nil, errInvalid("bucket", "invalid bucket name %q: %w", c.Bucket, err)
	}
	if (c.AccessKeyID == "") != (c.SecretAccessKey == "") {
		return nil, errInvalid("credentials", "S3 credentials need both an access key ID and a secret access key")
	}
	s := &Store{bucket: c.Bucket}
	if prefix := strings.Trim(c.Prefix, "/"); prefix != "" {
		s.prefix = prefix + "/"
	}
	if p := "/" + s.prefix; strings.Contains(p, "//") || strings.Contains(p, "/./") || strings.Contains(p, "/../") {
		return nil, errInvalid("prefix", "invalid prefix %q: its elements must not be empty, . or ..", c.Prefix)
	}
	if s.transport, err = newTransport(endpoint.Scheme == "https", c.CA); err != nil {
		return nil, err
	}
	m, err := minio.New(endpoint.Host, &minio.Options{
		Creds: c.credentials(), Secure: endpoint.Scheme == "https", Region: c.Region, Transport: s.transport, MaxRetries: maxAttempts,
	})
	if err != nil {
		return nil, errInvalid("endpoint", "invalid S3 endpoint: %w", err)
	}
	s.client = client{put: m.PutObject, get: minio.Core{Client: m}.GetObject, list: m.ListObjectsIter, remove: m.RemoveObject}
	return s, nil
}

func errInvalid(field, format string, args ...any) error {
	return errs.New(errs.Invalid, format, args...).With("field", field)
}

func newTransport(secure bool, ca []byte) (*http.Transport, error) {
	transport, err := minio.DefaultTransport(secure)
	if err != nil || !secure && len(ca) == 0 {
		return transport, err
	}
	roots := x509.NewCertPool()
	if len(ca) == 0 {
		// The variable may be meant for other programs, so an unusable file is not an error.
		if ca, _ = os.ReadFile(os.Getenv("AWS_CA_BUNDLE")); !roots.AppendCertsFromPEM(secretfile.Decode(ca)) {
			return transport, nil
		}
		if system, err := x509.SystemCertPool(); err == nil {
			roots = system
		}
	}
	if !roots.AppendCertsFromPEM(secretfile.Decode(ca)) {
		return nil, errInvalid("ca", "the S3 CA contains no PEM certificate")
	}
	transport.TLSClientConfig = &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
	return transport, nil
}

func (c *Config) credentials() *credentials.Credentials {
	if c.AccessKeyID != "" {
		return credentials.NewStaticV4(c.AccessKeyID, c.SecretAccessKey, c.SessionToken)
	}
	if fromEnvironment, err := new(credentials.EnvAWS).RetrieveWithCredContext(nil); err == nil && !fromEnvironment.SignerType.IsAnonymous() {
		return credentials.NewEnvAWS()
	}
	// A chain of providers would hide their errors and send unsigned requests.
	return credentials.New(&credentials.IAM{Client: &http.Client{Timeout: credentialsTimeout}, Region: c.Region})
}

// Close closes the idle connections.
func (s *Store) Close() error {
	s.transport.CloseIdleConnections()
	return nil
}

// Put implements objects.Store.
func (s *Store) Put(ctx context.Context, key string, data []byte) error {
	return s.put(ctx, key, data, false)
}

// Create implements objects.Store.
func (s *Store) Create(ctx context.Context, key string, data []byte) error {
	return s.put(ctx, key, data, true)
}

func (s *Store) put(ctx context.Context, key string, data []byte, ifAbsent bool) error {
	if err := objects.CheckPut(key, data); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	// Without DisableContentSha256, a request over plain HTTP would be signed in chunks.
	options := minio.PutObjectOptions{DisableMultipart: true, SendContentMd5: true, DisableContentSha256: true}
	if ifAbsent {
		options.SetMatchETagExcept("*")
	}
	_, err := s.client.put(ctx, s.bucket, s.prefix+key, bytes.NewReader(data), int64(len(data)), options)
	return s.wrap("write", key, err)
}

// Get implements objects.Store.
func (s *Store) Get(ctx context.Context, key string) ([]byte, error) {
	if err := objects.CheckKey(key); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	body, info, _, err := s.client.get(ctx, s.bucket, s.prefix+key, minio.GetObjectOptions{})
	if err != nil {
		return nil, s.wrap("read", key, err)
	}
	defer body.Close()
	data := bytes.NewBuffer(make([]byte, 0, min(max(info.Size, 0), objects.MaxBytes)+bytes.MinRead))
	idle := time.AfterFunc(idleTimeout, cancel)
	defer idle.Stop()
	if _, err := data.ReadFrom(io.LimitReader(watchedReader{body, idle}, objects.MaxBytes+1)); err != nil {
		return nil, s.wrap("read", key, err)
	}
	if data.Len() > objects.MaxBytes {
		return nil, errs.New(errs.Corrupt, "%s is too large to be an object", s.url(key))
	}
	return data.Bytes(), nil
}

// watchedReader restarts a timer with each read.
type watchedReader struct {
	io.Reader
	idle *time.Timer
}

// Read implements io.Reader.
func (r watchedReader) Read(b []byte) (int, error) {
	r.idle.Reset(idleTimeout)
	return r.Reader.Read(b)
}

// List implements objects.Store. It ignores names that are not valid keys, such as directory markers.
func (s *Store) List(ctx context.Context, prefix, after string) (found []objects.Info, err error) {
	if err := objects.CheckPrefix(prefix); err != nil {
		return nil, err
	}
	err = s.scan(ctx, prefix, after, func(o objects.Info) bool {
		if o.Key > after && objects.CheckKey(o.Key) == nil {
			found = append(found, o)
		}
		return true
	})
	if err != nil {
		return nil, err
	}
	objects.Sort(found) // not all services list in order
	return found, nil
}

// Walk implements objects.Walker. It omits directory markers.
func (s *Store) Walk(ctx context.Context, visit func(name string) bool) error {
	return s.scan(ctx, "", "", func(o objects.Info) bool { return o.Key == "" || strings.HasSuffix(o.Key, "/") || visit(o.Key) })
}

// scan visits the entries of a listing until visit returns false.
func (s *Store) scan(ctx context.Context, prefix, after string, visit func(objects.Info) bool) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	options := minio.ListObjectsOptions{Prefix: s.prefix + prefix, Recursive: true}
	if after != "" {
		options.StartAfter = s.prefix + after
	}
	for o := range s.client.list(ctx, s.bucket, options) {
		if o.Err != nil {
			return s.wrap("list", prefix, o.Err)
		}
		if key, ok := strings.CutPrefix(o.Key, s.prefix); ok && !visit(objects.Info{Key: key, Size: o.Size, Modified: o.LastModified}) {
			return nil
		}
	}
	return s.wrap("list", prefix, ctx.Err()) // the iterator then ends early without an error
}

// Delete implements objects.Store.
func (s *Store) Delete(ctx context.Context, key string) error {
	if err := objects.CheckKey(key); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	err := s.wrap("delete", key, s.client.remove(ctx, s.bucket, s.prefix+key, minio.RemoveObjectOptions{}))
	if errs.CodeOf(err) == errs.NotFound {
		return nil
	}
	return err
}

func (s *Store) url(key string) string { return "s3://" + s.bucket + "/" + s.prefix + key }

// wrap adds an error code and the object's URL to the error of a request. It returns nil for nil.
func (s *Store) wrap(operation, key string, err error) error {
	if err == nil {
		return nil
	}
	var response minio.ErrorResponse
	_ = errors.As(err, &response) // any other error is Unavailable
	code := errs.Unavailable
	switch {
	case errors.As(err, new(x509.UnknownAuthorityError)):
		err = fmt.Errorf("%w; to trust a private CA, set to.s3.ca in the backup resource, or pass --ca-file with --from", err)
	case response.Code == minio.NoSuchKey:
		code = errs.NotFound
	case response.Code == minio.NoSuchBucket: // unlike a missing object, this does not mean that a backup is damaged
		code = errs.Invalid
	case response.StatusCode == http.StatusPreconditionFailed:
		code = errs.Conflict
	case response.StatusCode == http.StatusForbidden, response.StatusCode == http.StatusUnauthorized:
		code = errs.Forbidden
	case response.StatusCode == http.StatusNotImplemented:
		code = errs.Unsupported
	case response.StatusCode == http.StatusInsufficientStorage:
		code = errs.NoSpace
	}
	return errs.New(code, "failed to %s %s: %w", operation, s.url(key), err)
}
