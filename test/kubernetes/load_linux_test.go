package kubernetes

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

const pushInterval = 25 * time.Millisecond

// producer pushes numbered jobs, one at a time, and never repeats a job.
type producer struct {
	name, stack string
	push        func(job string) error

	mu           sync.Mutex
	acknowledged []string
	errors       []string
	longestPause time.Duration // between two acknowledgements
}

func (p *producer) run(ctx context.Context) {
	last := time.Now()
	for i := 0; ctx.Err() == nil; i++ {
		job := fmt.Sprint(i)
		err := p.push(job)
		p.mu.Lock()
		p.longestPause = max(p.longestPause, time.Since(last))
		if err != nil {
			p.errors = append(p.errors, err.Error())
		} else {
			p.acknowledged = append(p.acknowledged, job)
			last = time.Now()
		}
		p.mu.Unlock()
		time.Sleep(pushInterval)
	}
}

func (p *producer) count() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.acknowledged)
}

// load is a Go client with its defaults, and a Redis client that reconnects but never retries. Both
// know only the Service.
type load struct {
	*operator
	goClient, redis *producer
	stop            func()
}

func (o *operator) startLoad() *load {
	o.t.Helper()
	ca, err := os.ReadFile(o.path("ca.pem"))
	must(o.t, err)
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(ca)
	token := o.run(`echo $DRYSTONE_TOKEN`)
	c, err := client.New(client.Options{
		Endpoints: []string{o.service() + ":12380"}, TLS: config, Token: token,
	})
	must(o.t, err)
	redis := &redisClient{address: o.service() + ":6379", config: config, token: token}

	l := &load{operator: o}
	l.goClient = &producer{name: "Go", stack: rand.Text(), push: func(job string) error {
		values := [][]byte{[]byte(job)}
		_, err := c.Push(context.Background(), l.goClient.stack, values, client.PushOptions{})
		return err
	}}
	l.redis = &producer{name: "Redis", stack: rand.Text(), push: func(job string) error {
		return redis.do("LPUSH", l.redis.stack, job)
	}}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { l.goClient.run(ctx) })
	running.Go(func() { l.redis.run(ctx) })
	l.stop = sync.OnceFunc(func() {
		cancel()
		running.Wait()
		c.Close()
		redis.close()
	})
	o.t.Cleanup(l.stop)
	l.awaitProgress()
	return l
}

func (l *load) producers() []*producer { return []*producer{l.goClient, l.redis} }

func (l *load) awaitProgress() {
	l.t.Helper()
	for _, p := range l.producers() {
		before := p.count()
		poll.Eventually(l.t, p.name+" pushes jobs", func() bool { return p.count() >= before+20 })
	}
}

// mark returns a function that forgets the jobs that are acknowledged after now. It is for a
// procedure that goes back to this moment. Call it after stop.
func (l *load) mark() (forgetLater func()) {
	goJobs, redisJobs := l.goClient.count(), l.redis.count()
	return func() {
		l.goClient.acknowledged = l.goClient.acknowledged[:goJobs]
		l.redis.acknowledged = l.redis.acknowledged[:redisJobs]
	}
}

// expectNoOutage ends the load after a procedure during which the cluster must have served.
func (l *load) expectNoOutage(procedure string) {
	l.t.Helper()
	l.awaitProgress()
	l.expectNoLoss(procedure)
	if len(l.goClient.errors) > 0 {
		l.t.Errorf("%s: the Go client has failed: %q", procedure, l.goClient.errors)
	}
}

// expectNoLoss ends the load, and compares the stacks with the acknowledged jobs.
func (l *load) expectNoLoss(procedure string) {
	l.t.Helper()
	l.stop()
	for _, p := range l.producers() {
		stored, doubled, lost := map[string]bool{}, 0, 0
		export := l.run(`drystone pop ` + p.stack + ` --count 1000 > popped
			while drystone pop ` + p.stack + ` --count 1000 >> popped 2>/dev/null; do :; done
			cat popped`)
		for job := range strings.FieldsSeq(export) {
			if stored[job] {
				doubled++
			}
			stored[job] = true
		}
		for _, job := range p.acknowledged {
			if !stored[job] {
				lost++
			}
		}
		l.t.Logf("%s: %s: acknowledged %d, lost %d, doubled %d; longest pause %v; errors %d %.60q",
			procedure, p.name, len(p.acknowledged), lost, doubled,
			p.longestPause.Round(10*time.Millisecond), len(p.errors), firstFew(p.errors))
		if lost > 0 || doubled > 0 {
			l.t.Errorf("%s: jobs of %s are lost or doubled", procedure, p.name)
		}
	}
}

func firstFew(errors []string) []string {
	errors = slices.Compact(slices.Clone(errors))
	return errors[:min(3, len(errors))]
}

type redisClient struct {
	address, token string
	config         *tls.Config
	conn           *respclient.Conn
}

// do sends a command, and after an error connects anew for the next.
func (r *redisClient) do(command ...string) error {
	if r.conn == nil {
		conn, err := tls.DialWithDialer(&net.Dialer{Timeout: time.Second}, "tcp", r.address, r.config)
		if err != nil {
			return err
		}
		r.conn = respclient.New(conn)
		if err := r.do("AUTH", r.token); err != nil {
			return err
		}
	}
	r.conn.SetDeadline(time.Now().Add(30 * time.Second))
	reply, err := r.conn.Do(command...)
	if err == nil && reply.ErrorCode() != "" {
		err = fmt.Errorf("%s", reply)
	}
	if err != nil {
		r.close()
	}
	return err
}

func (r *redisClient) close() {
	if r.conn != nil {
		r.conn.Close()
		r.conn = nil
	}
}
