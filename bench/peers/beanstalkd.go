package main

import (
	"context"
	"fmt"
	"net"
	"net/textproto"
	"os"
	"strings"
)

// measureBeanstalkd measures one beanstalkd that syncs its log after each write.
func measureBeanstalkd(ctx context.Context, t *trial) error {
	n := t.nodes[0]
	host, port, _ := net.SplitHostPort(n.HTTP)
	if err := os.Mkdir(n.Dir, 0o700); err != nil {
		return err
	}
	err := t.start(ctx, func(*node) []string {
		return []string{"beanstalkd", "-l", host, "-p", port, "-b", n.Dir, "-f", "0"}
	}, func(*node) bool {
		_, err := dialTube(ctx, n.HTTP, "default")
		return err == nil
	})
	if err != nil {
		return fmt.Errorf("%w (it needs beanstalkd)", err)
	}
	offerJobs(t, func(ctx context.Context, name string, callers int) (
		_ jobQueue, err error,
	) {
		tubes := make([]tube, 2*callers) // the producers' connections, and then the workers'
		for i := 0; i < len(tubes) && err == nil; i++ {
			tubes[i], err = dialTube(ctx, n.HTTP, name)
		}
		return jobQueue{
			push: func(_ context.Context, producer int, job []byte) error {
				_, err := tubes[producer].do("INSERTED", "put 0 0 30 %d\r\n%s", len(job), job)
				return err
			},
			work: func(ctx context.Context, handle func([]byte)) error {
				return runWorkers(ctx, callers, func(i int) error { return tubes[callers+i].work(handle) })
			},
		}, err
	})
	return nil
}

// tube is a connection to one queue of beanstalkd.
type tube struct{ *textproto.Conn }

// dialTube returns a connection that is closed when ctx ends.
func dialTube(ctx context.Context, address, name string) (t tube, err error) {
	if t.Conn, err = textproto.Dial("tcp", address); err != nil {
		return t, err
	}
	context.AfterFunc(ctx, func() { t.Close() })
	if _, err = t.do("USING", "use %s", name); err == nil {
		_, err = t.do("WATCHING", "watch %s", name)
	}
	return t, err
}

// do sends a command, checks that the reply begins with want, and returns the rest of the reply.
func (t tube) do(want, format string, args ...any) (rest string, _ error) {
	if err := t.PrintfLine(format, args...); err != nil {
		return "", err
	}
	line, err := t.ReadLine()
	rest, ok := strings.CutPrefix(line, want)
	if err == nil && !ok {
		err = fmt.Errorf("beanstalkd replies %q, and not %s", line, want)
	}
	return rest, err
}

// work reserves, handles and deletes one job, which must be a single line.
func (t tube) work(handle func([]byte)) error {
	rest, err := t.do("RESERVED ", "reserve")
	if err != nil {
		return err
	}
	job, err := t.ReadLineBytes()
	if err != nil {
		return err
	}
	handle(job)
	id, _, _ := strings.Cut(rest, " ")
	_, err = t.do("DELETED", "delete %s", id)
	return err
}
