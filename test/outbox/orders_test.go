//go:build linux

package outbox

import (
	"bufio"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/drystonetest/storetest"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

func TestOrdersSendsAReceiptAndStops(t *testing.T) {
	t.Parallel()
	db := startPostgres(t)
	program := filepath.Join(t.TempDir(), "orders")
	build := exec.Command("go", "build", "-C", "examples/outbox", "-o", program, "./orders")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("go build: %v: %s", err, out)
	}
	address := fmt.Sprint("127.0.0.1:", proc.FreePorts(t, 1)[0])
	service := exec.CommandContext(t.Context(), program, "-listen", address)
	service.Env = []string{
		"DATABASE_URL=" + db.url, "DRYSTONE_ENDPOINTS=" + storetest.New(t).HTTPAddr(),
	}
	service.Stderr = os.Stderr
	output, err := service.StdoutPipe()
	must(t, err)
	must(t, service.Start())

	poll.Succeeds(t, "the service takes an order", func() error {
		response, err := http.PostForm("http://"+address+"/orders", url.Values{"email": {"anna"}})
		if err != nil {
			return err
		}
		return response.Body.Close()
	})
	line, err := bufio.NewReader(output).ReadString('\n')
	if want := "sending the receipt of order 1 to \"anna\"\n"; line != want {
		t.Errorf("the service prints %q, %v; want %q", line, err, want)
	}
	must(t, service.Process.Signal(syscall.SIGTERM))
	must(t, service.Wait())
}
