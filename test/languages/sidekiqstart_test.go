package languages

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// gemHelpers precedes the code of each stand-in for a gem.
const gemHelpers = `
class Other < Sidekiq::BasicFetch; end
module Patch
  def retrieve_work = super
end
def use(type)
  return Sidekiq.default_configuration[:fetch_class] = type if Sidekiq::VERSION.to_i >= 7
  Sidekiq.options[:fetch] = type.new(Sidekiq.options)
end
def at_startup(&block) = Sidekiq.configure_server { _1.on(:startup, &block) }
`

// setGem makes the next Sidekiq process run Ruby code after LeaseFetch.install.
func (a *sidekiqApp) setGem(code string) {
	path := filepath.Join(a.t.TempDir(), "gem.rb")
	must(a.t, os.WriteFile(path, []byte(gemHelpers+code), 0o600))
	a.env = append(a.env, "TEST_GEM="+path)
}

func TestSidekiqStartWithOtherFetcher(t *testing.T) {
	slow.Nightly(t)
	a := startPlainSidekiqApp(t)
	a.enqueue("default", "job")
	const inManager = "Sidekiq::Manager.prepend(Module.new { def initialize(*) = (use Other; super) })"
	for _, gem := range []struct{ code, want string }{
		{"use Other", "would replace the fetcher Other"},
		{"at_startup { use Other }", "Other replaces LeaseFetch"},
		{"at_startup { use Sidekiq::BasicFetch }", "BasicFetch replaces LeaseFetch"},
		{inManager, "Other replaces LeaseFetch"},
		{"at_startup { Sidekiq::BasicFetch.prepend(Patch) }", "would bypass Patch#retrieve_work"},
		{"class Sidekiq::BasicFetch; def retrieve_work = nil; end", "would bypass Sidekiq::BasicFetch"},
	} {
		a.setGem(gem.code)
		w := a.startWorker("{}")
		w.wantExit(1)
		w.awaitLog(gem.want)
	}
	a.awaitWaiting("default", 1)
}

// Neither gems that work with the fetcher nor an outage of the HTTP API prevent the start.
func TestSidekiqStartWithHarmlessSetup(t *testing.T) {
	slow.Nightly(t)
	a := startPlainSidekiqApp(t)
	a.setGem(`
		module Sidekiq::Throttled; end
		use Sidekiq::BasicFetch
		Sidekiq.configure_server { LeaseFetch.install(_1) }
		Sidekiq::BasicFetch.prepend(Module.new { def queues_cmd = super })
		Sidekiq::Processor.prepend(Module.new { def fetch = super })
		[Sidekiq::BasicFetch, LeaseFetch].each { _1.prepend(Patch) }`)
	var isUp atomic.Bool
	a.setEndpoints(newQueue(t, a.cluster.Node(1)).startProxy(func(e exchange) {
		if !isUp.Load() {
			panic(http.ErrAbortHandler)
		}
		e.forward(e.ResponseWriter)
	}))
	a.enqueue("default", "job")
	w := a.startWorker("{}")
	w.awaitLog("reserve failed")
	isUp.Store(true)
	w.awaitLog(finished("job"))
}

func TestSidekiqStartWithRealRedis(t *testing.T) {
	slow.Nightly(t)
	slow.Needs(t, "redis-server")
	a := startPlainSidekiqApp(t)
	server := exec.Command("redis-server", "--port", "0", "--unixsocket", "socket", "--save", "")
	server.Dir = t.TempDir()
	startProcess(t, server)
	socket := filepath.Join(server.Dir, "socket")
	poll.Eventually(t, "Redis listens", func() bool {
		_, err := os.Stat(socket)
		return err == nil
	})
	a.redis = map[string]any{"url": "unix://" + socket, "network_timeout": 30}
	w := a.startWorker("{}")
	w.wantExit(1)
	w.awaitLog("Sidekiq uses another Redis server")
}
