//go:build unix

package servers

import (
	"os"
	"path/filepath"
	"syscall"
)

const minioPath = "/usr/local/lib/minio-2025.01.20/bin/minio"

// S3 is a running MinIO server with one empty bucket.
type S3 struct {
	// Endpoint is an http URL.
	Endpoint, Region, Bucket     string
	AccessKeyID, SecretAccessKey string

	dir     string
	process *process
}

// StartS3 starts an S3 server.
func StartS3() (*S3, error) {
	if err := checkTier(); err != nil {
		return nil, err
	}
	if !exists(minioPath) {
		return nil, missing("MinIO")
	}
	credential, err := unprivilegedUser()
	if err != nil {
		return nil, err
	}
	s := &S3{Region: "us-east-1", Bucket: "backups", AccessKeyID: "gesta", SecretAccessKey: "gesta-test-secret"}
	if s.dir, err = makeDir(credential, "s3"); err != nil {
		return nil, err
	}
	if err := s.start(credential); err != nil {
		s.Stop()
		return nil, err
	}
	return s, nil
}

func (s *S3) start(credential *syscall.Credential) error {
	data := filepath.Join(s.dir, "data")
	if err := run(credential, s.dir, "mkdir", "-p", filepath.Join(data, s.Bucket)); err != nil {
		return err
	}
	port, err := freePort()
	if err != nil {
		return err
	}
	addr := "127.0.0.1:" + port
	s.Endpoint = "http://" + addr
	// The server prints its address once it serves requests. It would otherwise also look for updates on the internet.
	s.process, err = start(credential, "API: "+s.Endpoint, "env", "HOME="+s.dir, "MINIO_UPDATE=off", "MINIO_BROWSER=off",
		"MINIO_ROOT_USER="+s.AccessKeyID, "MINIO_ROOT_PASSWORD="+s.SecretAccessKey, minioPath, "server", "--address", addr, data)
	return err
}

// Stop stops the server and deletes its data.
func (s *S3) Stop() {
	s.process.stop(syscall.SIGKILL)
	_ = os.RemoveAll(s.dir) // best effort; this is a temporary directory
}
