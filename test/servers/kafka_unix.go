//go:build unix

package servers

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// kafkaJars is the directory in which tools/servers installs Kafka.
const kafkaJars = "/usr/local/lib/kafka/lib"

// Kafka is a broker with its own data directory.
type Kafka struct {
	// Addr is the broker's host:port.
	Addr string

	dir        string
	credential *syscall.Credential
	process    *process
}

// StartKafka creates and starts a broker. Settings have the form log.retention.ms=1000. The caller must call Stop.
func StartKafka(settings ...string) (k *Kafka, err error) {
	if err := checkTier(); err != nil {
		return nil, err
	}
	jars, _ := filepath.Glob(filepath.Join(kafkaJars, "kafka_*.jar"))
	if len(jars) == 0 {
		return nil, missing("Kafka")
	}
	k = &Kafka{}
	if k.credential, err = unprivilegedUser(); err != nil {
		return nil, err
	}
	if k.dir, err = makeDir(k.credential, "kafka"); err != nil {
		return nil, err
	}
	for range 5 {
		if err = k.configure(jars[0], settings); err != nil {
			break
		}
		if err = k.Start(); err == nil {
			return k, nil
		}
	}
	_ = os.RemoveAll(k.dir) // the startup error takes precedence
	return nil, err
}

// configure writes the configuration with two free ports and formats the data directory.
func (k *Kafka) configure(jar string, settings []string) error {
	port, err := freePort()
	if err != nil {
		return err
	}
	controller, err := freePort()
	if err != nil {
		return err
	}
	k.Addr = "127.0.0.1:" + port
	text := fmt.Sprintf(`process.roles=broker,controller
node.id=1
controller.quorum.voters=1@127.0.0.1:%[2]s
controller.listener.names=CONTROLLER
listeners=PLAINTEXT://127.0.0.1:%[1]s,CONTROLLER://127.0.0.1:%[2]s
advertised.listeners=PLAINTEXT://127.0.0.1:%[1]s
log.dirs=%[3]s/data
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=1
group.initial.rebalance.delay.ms=0
%[4]s
`, port, controller, k.dir, strings.Join(settings, "\n"))
	file := filepath.Join(k.dir, "server.properties")
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		return err
	}
	if err := os.RemoveAll(filepath.Join(k.dir, "data")); err != nil {
		return err
	}
	// The result does not depend on the ports or the settings.
	args := slices.Concat(javaFlags, []string{"kafka.tools.StorageTool", "format", "-t", "Z2VzdGEtdGVzdHMtb25seQ", "-c", filepath.Base(file)})
	return initialize(k.dir, jar, args, func() error { return run(k.credential, k.dir, "java", args...) })
}

// javaFlags reduce JVM startup time, which matters for short-lived processes.
var javaFlags = []string{"-Xmx512m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xshare:auto", "-cp", kafkaJars + "/*"}

// Start restarts the broker on the same port after Kill or Shutdown.
func (k *Kafka) Start() (err error) {
	args := append(append([]string{}, javaFlags...), "kafka.Kafka", filepath.Join(k.dir, "server.properties"))
	k.process, err = start(k.credential, "Kafka Server started", "java", args...)
	return err
}

// Kill terminates the broker immediately, simulating a crash.
func (k *Kafka) Kill() { k.process.stop(syscall.SIGKILL) }

// LoseMarker kills the broker, deletes the transaction marker at the end of a topic's first partition, and restarts the
// broker. The same state results if the partition has no leader when its transaction ends.
func (k *Kafka) LoseMarker(topic string) error {
	const (
		markerBytes      = 78 // a control batch has a fixed size
		attributesOffset = 22 // of the low byte of a batch's attributes
		controlFlag      = 0x20
	)
	k.Kill()
	file := filepath.Join(k.dir, "data", topic+"-0", "00000000000000000000.log")
	segment, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	end := len(segment) - markerBytes
	if end < 0 || segment[end+attributesOffset]&controlFlag == 0 {
		return fmt.Errorf("%s does not end with a transaction marker", file)
	}
	if err := os.Truncate(file, int64(end)); err != nil {
		return err
	}
	return k.Start()
}

// Shutdown shuts the broker down gracefully.
func (k *Kafka) Shutdown() { k.process.stop(syscall.SIGTERM) }

// Freeze suspends the broker process if on is true, and resumes it otherwise.
func (k *Kafka) Freeze(on bool) error {
	if on {
		return k.process.cmd.Process.Signal(syscall.SIGSTOP)
	}
	return k.process.cmd.Process.Signal(syscall.SIGCONT)
}

// Stop terminates the broker and removes its directory.
func (k *Kafka) Stop() {
	k.process.stop(syscall.SIGKILL)
	_ = os.RemoveAll(k.dir) // best effort; this is a temporary directory
}

// Log returns up to 1 MiB of the server's latest output.
func (k *Kafka) Log() string { return k.process.log.String() }
