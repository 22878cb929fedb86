package redisclients

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// TestClients lets each client do its ordinary job at each node.
func TestClients(t *testing.T) {
	t.Parallel()
	clients := map[string]func(*testing.T, target){
		"redis-cli": useCLI, "redis-benchmark": useBenchmark, "go-redis": useGoRedis,
		"rueidis": useRueidis, "redis-py": usePython,
	}
	slow.Needs(t, "redis-cli", "redis-benchmark", debianPython)
	scripts := installScripts(t)
	for _, name := range []string{"node-redis", "ioredis"} {
		clients[name] = func(t *testing.T, to target) {
			run(t, &to, "node", filepath.Join(scripts, name+".mjs"))
		}
	}
	for _, secure := range []bool{false, true} {
		t.Run(fmt.Sprint("secure=", secure), func(t *testing.T) {
			nodes := startNodes(t, secure)
			for name, use := range clients {
				t.Run(name, func(t *testing.T) {
					for _, to := range nodes {
						run(t, nil, "redis-cli", append(to.flags(), "flushall")...)
						use(t, to)
					}
				})
			}
		})
	}
}

// installed is the result of installScripts, or "" before its first call.
var (
	installed  string
	installing sync.Mutex
)

// installScripts returns a copy of testdata with the packages that its scripts need.
func installScripts(t *testing.T) string {
	slow.Needs(t, "npm", "node")
	installing.Lock()
	defer installing.Unlock()
	if installed == "" {
		installed = must(os.MkdirTemp("", "redisclients"))
		must(0, os.CopyFS(installed, os.DirFS("testdata")))
		run(t, nil, "npm", "install", "--prefix", installed, "--ignore-scripts", "--no-audit",
			"--no-fund")
	}
	return installed
}

// run returns the output of a program, which finds a target in its environment.
func run(t *testing.T, to *target, program string, arguments ...string) string {
	t.Helper()
	command := exec.CommandContext(t.Context(), program, arguments...)
	if to != nil {
		url := "redis://" + to.address
		if to.tls != nil {
			url = "rediss://:" + to.token + "@" + to.address
		}
		command.Env = append(os.Environ(), "REDIS_URL="+url, "REDIS_CA="+to.ca)
	}
	output, err := command.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", program, err, output)
	}
	return string(output)
}

func equal(t *testing.T, want string, got ...any) {
	t.Helper()
	if text := strings.TrimSpace(fmt.Sprintln(got...)); text != want {
		t.Errorf("got %s, want %s", text, want)
	}
}

// flags are those of redis-cli and redis-benchmark.
func (to target) flags() []string {
	if to.tls == nil {
		return []string{"-h", to.host, "-p", to.port}
	}
	return []string{"-h", to.host, "-p", to.port, "--tls", "--cacert", to.ca, "-a", to.token}
}

func useCLI(t *testing.T, to target) {
	for _, step := range [][2]string{
		{"lpush jobs a b", "2"}, {"-3 brpop jobs 1", "jobs\na"}, {"set color red ex 100", "OK"},
		{"--scan", "color\njobs"}, {"--bigkeys", "1 lists with 1 items"}, {"info", "role:master"},
		{"--memkeys", "1 strings with"},
	} {
		output := run(t, nil, "redis-cli", append(to.flags(), strings.Fields(step[0])...)...)
		if !strings.Contains(output, step[1]) {
			t.Errorf("%s prints %q", step[0], output)
		}
	}
}

func useBenchmark(t *testing.T, to target) {
	const tests = "ping,set,get,incr,lpush,rpush,lpop,rpop,lrange,mset"
	output := run(t, nil, "redis-benchmark", append(to.flags(), "--csv", "-n", "200", "-c", "5",
		"-P", "4", "-t", tests)...)
	if strings.Count(output, "\n") != 16 || strings.Contains(output, "WARN") {
		t.Errorf("redis-benchmark prints %s", output)
	}
}

// debianPython sees the package python3-redis, which another Python on the PATH may not.
const debianPython = "/usr/bin/python3"

func usePython(t *testing.T, to target) { run(t, &to, debianPython, "testdata/redis-py.py") }

func useGoRedis(t *testing.T, to target) {
	c := redis.NewClient(&redis.Options{Addr: to.address, Password: to.token, TLSConfig: to.tls})
	defer c.Close()
	ctx := t.Context()
	equal(t, "OK 1m40s 2 [jobs a]", must(c.Set(ctx, "n", 1, 100*time.Second).Result()),
		must(c.TTL(ctx, "n").Result()).Round(100*time.Second),
		must(c.LPush(ctx, "jobs", "a", "b").Result()), must(c.BRPop(ctx, 0, "none", "jobs").Result()))
	equal(t, "[incr n: 2 get n: 2]", must(c.Pipelined(ctx, func(p redis.Pipeliner) error {
		return errors.Join(p.Incr(ctx, "n").Err(), p.Get(ctx, "n").Err())
	})))
	for _, want := range []error{redis.TxFailedErr, nil} {
		equal(t, fmt.Sprint(want), c.Watch(ctx, func(tx *redis.Tx) error {
			if want != nil {
				must(c.Incr(ctx, "n").Result())
			}
			_, err := tx.TxPipelined(ctx, func(p redis.Pipeliner) error { return p.Del(ctx, "n").Err() })
			return err
		}, "n"))
	}
	names, cursor := c.Scan(ctx, 0, "*", 10).Val()
	equal(t, "[jobs] 0 redis: nil", names, cursor, c.Get(ctx, "n").Err())
}

func useRueidis(t *testing.T, to target) {
	c := must(rueidis.NewClient(rueidis.ClientOption{
		InitAddress: []string{to.address}, Password: to.token, TLSConfig: to.tls, DisableCache: true,
	}))
	defer c.Close()
	ctx := t.Context()
	replies := c.DoMulti(ctx, c.B().Set().Key("n").Value("1").Ex(time.Minute).Build(),
		c.B().Incr().Key("n").Build(), c.B().Rpush().Key("jobs").Element("a", "b").Build())
	equal(t, "OK 2 2", must(replies[0].ToString()), must(replies[1].AsInt64()),
		must(replies[2].AsInt64()))
	equal(t, "[jobs a] true", must(c.Do(ctx,
		c.B().Blpop().Key("jobs").Timeout(1).Build()).AsStrSlice()),
		rueidis.IsRedisNil(c.Do(ctx, c.B().Get().Key("none").Build()).Error()))
}
