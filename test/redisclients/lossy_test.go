package redisclients

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// startLossyProxy passes connections on to a server. For every third LPUSH it loses the reply, and
// closes the connection.
func startLossyProxy(t *testing.T, server string) (address string) {
	l := must(net.Listen("tcp", proc.Loopback(0)))
	t.Cleanup(func() { l.Close() })
	var pushes atomic.Int64
	pass := func(client, up net.Conn) {
		defer client.Close()
		defer up.Close()
		var lose atomic.Bool
		go func() {
			io.Copy(writerFunc(func(request []byte) (int, error) {
				lose.Store(bytes.Contains(request, []byte("lpush")) && pushes.Add(1)%3 == 0)
				return up.Write(request)
			}), client)
			up.Close()
		}()
		io.Copy(writerFunc(func(reply []byte) (int, error) {
			if lose.Load() {
				return 0, io.ErrClosedPipe
			}
			return client.Write(reply)
		}), up)
	}
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			go pass(client, must(net.Dial("tcp", server)))
		}
	}()
	return l.Addr().String()
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// go-redis resends a command whose reply is lost. That doubles a plain write, and never a ONCE.
func TestLostReplies(t *testing.T) {
	t.Parallel()
	const pushes = 30
	push := func(server, list string, once bool) int64 {
		c := redis.NewClient(&redis.Options{Addr: startLossyProxy(t, server)})
		defer c.Close()
		for i := range pushes {
			command := []any{"lpush", list, i}
			if once {
				command = append([]any{"once", fmt.Sprint("push-", i)}, command...)
			}
			must(c.Do(t.Context(), command...).Result())
		}
		return must(c.LLen(t.Context(), list).Result())
	}
	node := startNodes(t, false)[1].address
	atRedis, plain, once := push(startRedis(t), "a", false), push(node, "a", false),
		push(node, "b", true)
	t.Logf("%d pushes leave %d items in redis-server, %d here, and %d here with ONCE", pushes, atRedis,
		plain, once)
	if atRedis <= pushes || plain <= pushes || once != pushes {
		t.Fail()
	}
}
