package main

import (
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/bench/zones"
)

// etcdConnections is the number of gRPC connections to each node. The callers share them, because
// gRPC then batches their messages.
const etcdConnections = 16

// etcdServer is an etcd cluster with default flags, and its official client.
type etcdServer struct {
	cluster *cluster
	clients map[*node][]*etcd.Client
}

func measureEtcd(ctx context.Context, t *trial) error {
	s := etcdServer{t.cluster, map[*node][]*etcd.Client{}}
	var members []string
	for _, n := range t.nodes {
		members = append(members, fmt.Sprintf("%d=http://%s", n.ID, n.Peer))
	}
	dialer := grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
		return zones.Dial(ctx, "tcp", address)
	})
	connect := func(n *node) error {
		c, err := etcd.New(etcd.Config{
			Endpoints: []string{n.HTTP}, Logger: zap.NewNop(), DialOptions: []grpc.DialOption{dialer},
		})
		if err == nil {
			s.clients[n] = append(s.clients[n], c)
			context.AfterFunc(ctx, func() { c.Close() })
		}
		return err
	}
	err := t.start(ctx, func(n *node) []string {
		peer, client := "http://"+n.Peer, "http://"+n.HTTP
		return []string{t.etcd, "--name", fmt.Sprint(n.ID), "--data-dir", n.Dir,
			"--initial-cluster", strings.Join(members, ","), "--log-level", "error",
			"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
			"--listen-client-urls", client, "--advertise-client-urls", client}
	}, func(n *node) bool { return (s.clients[n] != nil || connect(n) == nil) && s.leads(ctx, n) })
	for _, n := range t.nodes {
		for err == nil && len(s.clients[n]) < etcdConnections {
			err = connect(n)
		}
	}
	if err != nil {
		return err
	}
	return measureServer(ctx, t, s)
}

func (s etcdServer) leads(ctx context.Context, n *node) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	c := s.clients[n][0]
	status, err := etcd.NewMaintenanceFromMaintenanceClient(
		etcd.RetryMaintenanceClient(c, c.ActiveConnection()), c).Status(ctx, n.HTTP)
	return err == nil && status.Leader == status.Header.MemberId
}

// warm writes every key. Before that it sends a read to each node, so that the failover workload
// finds open connections to the followers.
func (s etcdServer) warm(ctx context.Context) error {
	for _, clients := range s.clients {
		if _, err := clients[0].Get(ctx, "any"); err != nil {
			return err
		}
	}
	return fillKeys(ctx, s.cluster, s)
}

func (s etcdServer) connect(_ context.Context, to *node, operation string, callers int) (
	calls []load.Call, _ error,
) {
	text := string(value)
	for i := range callers {
		c := s.clients[to][i%etcdConnections]
		put := func(ctx context.Context, key int) error {
			_, err := c.Put(ctx, keyNames[key], text)
			return err
		}
		get := func(ctx context.Context, key int) error {
			_, err := c.Get(ctx, keyNames[key])
			return err
		}
		switch operation {
		case "put":
			calls = append(calls, put)
		case "get":
			calls = append(calls, get)
		case "mixed":
			calls = append(calls, mix(i, get, put))
		default:
			return nil, fmt.Errorf("etcd has no operation %q", operation)
		}
	}
	return calls, nil
}

// keyNames has the name of each key. The names are formatted in advance, so that formatting is not
// measured.
var keyNames = func() (keys [load.Keys]string) {
	for i := range keys {
		keys[i] = fmt.Sprintf("%08d", i)
	}
	return keys
}()
