package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/drystone-store/drystone/bench/zones"
)

const natsConfig = `server_name: %q
listen: %q
jetstream { store_dir: %q, sync_interval: always }
cluster { name: bench, listen: %q, routes: ["nats://%s"] }
`

func natsName(n *node) string { return fmt.Sprint("n", n.ID) }

// measureNATS measures a cluster of nats-server whose JetStream syncs each write, with its official
// client.
func measureNATS(ctx context.Context, t *trial) error {
	routes := strings.Join(t.peers(), `", "nats://`)
	for _, n := range t.nodes {
		config := fmt.Appendf(nil, natsConfig, natsName(n), n.HTTP, n.Dir, n.Peer, routes)
		if err := os.WriteFile(n.Dir+".conf", config, 0o600); err != nil {
			return err
		}
	}
	var admin jetstream.JetStream
	if err := t.start(ctx, func(n *node) []string { return []string{t.nats, "-c", n.Dir + ".conf"} },
		func(n *node) bool { // any node that answers will do; each stream elects its own leader later
			var err error
			admin, err = dialNATS(ctx, n)
			return err == nil
		}); err != nil {
		return err
	}
	offerJobs(t, func(ctx context.Context, name string, callers int) (jobQueue, error) {
		var stream, consumer string
		var last error // requests fail until the nodes have found each other
		if err := t.await(ctx, "a stream and its consumer", func() bool {
			stream, consumer, last = createNATSQueue(ctx, admin, name, len(t.nodes))
			return last == nil && stream != "" && consumer != ""
		}); err != nil {
			return jobQueue{}, errors.Join(err, last)
		}
		dialLeader := func(leader string) (jetstream.JetStream, error) {
			if err := t.findLeader(ctx, func(n *node) bool { return natsName(n) == leader }); err != nil {
				return nil, err
			}
			return dialNATS(ctx, t.nodes[0])
		}
		// The workers share one connection, and so do the producers. The client batches the messages on
		// each connection.
		workers, err := dialLeader(consumer)
		if err != nil {
			return jobQueue{}, err
		}
		producers, err := dialLeader(stream)
		return jobQueue{
			push: func(ctx context.Context, _ int, job []byte) error {
				_, err := producers.Publish(ctx, name, job)
				return err
			},
			work: func(ctx context.Context, handle func([]byte)) error {
				return workNATS(ctx, workers, name, callers, handle)
			},
		}, err
	})
	return nil
}

// natsDialer dials with zones.Dial, so that the client also reaches nodes in simulated zones.
type natsDialer struct{}

func (natsDialer) Dial(network, address string) (net.Conn, error) {
	return zones.Dial(context.Background(), network, address)
}

// dialNATS returns a connection that is closed when ctx ends.
func dialNATS(ctx context.Context, n *node) (jetstream.JetStream, error) {
	conn, err := nats.Connect("nats://"+n.HTTP, nats.NoReconnect(), nats.SetCustomDialer(natsDialer{}))
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, conn.Close)
	return jetstream.New(conn)
}

// createNATSQueue creates a replicated work queue on disk with a durable consumer, unless they
// exist. It returns the names of their leaders.
func createNATSQueue(ctx context.Context, js jetstream.JetStream, name string, replicas int) (
	streamLeader, consumerLeader string, _ error,
) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	stream, err := js.CreateStream(ctx, jetstream.StreamConfig{
		Name: name, Replicas: replicas,
		Retention: jetstream.WorkQueuePolicy, Storage: jetstream.FileStorage,
	})
	if err != nil {
		return "", "", err
	}
	consumer, err := stream.CreateOrUpdateConsumer(ctx, jetstream.ConsumerConfig{
		Durable: name, AckPolicy: jetstream.AckExplicitPolicy,
	})
	if err != nil {
		return "", "", err
	}
	return stream.CachedInfo().Cluster.Leader, consumer.CachedInfo().Cluster.Leader, nil
}

// workNATS lets the client prefetch jobs, as it does by default, and shares them among the workers.
func workNATS(
	ctx context.Context, js jetstream.JetStream, name string, workers int, handle func([]byte),
) error {
	consumer, err := js.Consumer(ctx, name, name)
	if err != nil {
		return err
	}
	// The buffer has room for one job of each producer. There are as many producers as workers.
	jobs := make(chan jetstream.Msg, workers)
	subscription, err := consumer.Consume(func(job jetstream.Msg) { jobs <- job })
	if err != nil {
		return err
	}
	defer subscription.Stop()
	return runWorkers(ctx, workers, func(int) error {
		select {
		case job := <-jobs:
			handle(job.Data())
			return job.DoubleAck(ctx)
		case <-ctx.Done():
			return nil
		}
	})
}
