//go:build unix

package servers

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

const versitygwPath = "/usr/local/lib/versitygw-1.8.0/versitygw"

// S3 is a running versitygw with one empty bucket.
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
	if !exists(versitygwPath) {
		return nil, missing("versitygw")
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
	bucket := filepath.Join(s.dir, s.Bucket)
	err := os.Mkdir(bucket, 0o755)
	if err == nil && credential != nil {
		err = os.Chown(bucket, int(credential.Uid), int(credential.Gid))
	}
	if err != nil {
		return err
	}
	port, err := freePort()
	if err != nil {
		return err
	}
	addr := "127.0.0.1:" + port
	s.Endpoint = "http://" + addr
	s.process, err = start(credential, addr, versitygwPath, "--port", addr, "--access", s.AccessKeyID, "--secret", s.SecretAccessKey, "posix", s.dir)
	if err != nil {
		return err
	}
	// The server prints its address before it listens.
	for deadline := time.Now().Add(processTimeout); ; time.Sleep(10 * time.Millisecond) {
		conn, err := net.Dial("tcp", addr)
		if err == nil {
			return conn.Close()
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("versitygw does not listen: %w: %s", err, s.process.log.String())
		}
	}
}

// Stop stops the server and deletes its data.
func (s *S3) Stop() {
	s.process.stop(syscall.SIGKILL)
	_ = os.RemoveAll(s.dir) // best effort; this is a temporary directory
}
