package peer

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/bench/peers/internal/process"
)

// Kafka is a broker that serves the topics to be ingested.
type Kafka struct {
	Addr   string
	server *process.Server
}

// kafkaJars is the directory in which tools/servers installs Kafka.
const kafkaJars = "/usr/local/lib/kafka/lib"

const kafkaSettings = `process.roles=broker,controller
node.id=1
controller.quorum.voters=1@%[2]s
controller.listener.names=CONTROLLER
listeners=PLAINTEXT://%[1]s,CONTROLLER://%[2]s
advertised.listeners=PLAINTEXT://%[1]s
log.dirs=%[3]s
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
`

// OpenKafka starts a broker.
func OpenKafka(ctx context.Context, dir string) (*Kafka, error) {
	if found, _ := filepath.Glob(filepath.Join(kafkaJars, "kafka_*.jar")); len(found) == 0 {
		return nil, errors.New("cannot find Kafka; install it with tools/servers")
	}
	addr, err := freeAddress()
	if err != nil {
		return nil, err
	}
	controller, err := freeAddress()
	if err != nil {
		return nil, err
	}
	settings := filepath.Join(dir, "server.properties")
	if err := os.WriteFile(settings, fmt.Appendf(nil, kafkaSettings, addr, controller, filepath.Join(dir, "kafka")), 0o600); err != nil {
		return nil, err
	}
	// These flags reduce JVM startup time.
	program := []string{"-Xmx512m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", filepath.Join(kafkaJars, "*")}
	format := exec.CommandContext(ctx, "java", append(program, "kafka.tools.StorageTool", "format", "-t", "Z2VzdGEtdGVzdHMtb25seQ", "-c", settings)...)
	if out, err := format.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("cannot format the broker's data directory: %w: %s", err, out)
	}
	k := &Kafka{Addr: addr}
	if k.server, err = process.Start(process.Spec{Path: "java", Dir: dir, Args: append(program, "kafka.Kafka", settings)}); err != nil {
		return nil, err
	}
	if err := waitReady(ctx, k.server, k.ping); err != nil {
		k.Close()
		return nil, err
	}
	return k, nil
}

func (k *Kafka) ping(ctx context.Context) error {
	c, err := k.client()
	if err != nil {
		return err
	}
	defer c.Close()
	return c.Ping(ctx)
}

func (k *Kafka) client(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(options, kgo.SeedBrokers(k.Addr))...)
}

const (
	kafkaPartitions = 4
	kafkaKeys       = 100_000
	kafkaValue      = 256
)

// Fill creates a topic with the given number of records.
func (k *Kafka) Fill(ctx context.Context, topic string, records int) error {
	c, err := k.client(kgo.DefaultProduceTopic(topic))
	if err != nil {
		return err
	}
	defer c.Close()
	if _, err := kadm.NewClient(c).CreateTopic(ctx, kafkaPartitions, 1, nil, topic); err != nil {
		return err
	}
	noise := make([]byte, 1<<20)
	for i := range noise {
		noise[i] = 'a' + byte(rand.IntN(26))
	}
	for range records {
		at := rand.IntN(len(noise) - kafkaValue)
		value := fmt.Appendf(make([]byte, 0, kafkaValue), `{"id":"%s"}`, noise[at:at+kafkaValue-len(`{"id":""}`)])
		c.Produce(ctx, kgo.KeySliceRecord(fmt.Appendf(nil, "customer-%d", rand.IntN(kafkaKeys)), value), func(_ *kgo.Record, failed error) {
			err = errors.Join(err, failed) // one goroutine calls this, and Flush waits for it
		})
	}
	return errors.Join(c.Flush(ctx), err)
}

// Drain reads the records of a topic with a plain client, and returns the rate between the first and the last.
func (k *Kafka) Drain(ctx context.Context, topic string, records int) (perSecond float64, err error) {
	c, err := k.client(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return 0, err
	}
	defer c.Close()
	var began time.Time
	first := 0
	for n := 0; n < records; {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return 0, err
		}
		if n += fetches.NumRecords(); first == 0 {
			began, first = time.Now(), n
		}
	}
	return float64(records-first) / time.Since(began).Seconds(), nil
}

// Close stops the broker.
func (k *Kafka) Close() { k.server.Stop() }
