package cli

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/base/words"
)

// progressInterval is how often a progress line is redrawn. A command that ends sooner shows none.
const progressInterval = 250 * time.Millisecond

// Progress shows on standard error how many bytes a long command has processed. It shows nothing
// unless standard error is a terminal.
type Progress struct {
	bytes   atomic.Int64
	percent atomic.Uint64
	// Stop erases the line. Call it before any other output; further calls do nothing.
	Stop func()
}

// StartProgress starts a progress line that begins with an activity, such as "reading".
func StartProgress(c *cobra.Command, activity string) *Progress {
	p := &Progress{Stop: func() {}}
	terminal := Terminal(c.ErrOrStderr())
	if terminal == nil {
		return p
	}
	stop, stopped := make(chan struct{}), make(chan struct{})
	p.Stop = sync.OnceFunc(func() { close(stop); <-stopped })
	go func() {
		defer close(stopped)
		const erase = "\r\x1b[K"
		began, tick := time.Now(), time.NewTicker(progressInterval)
		defer tick.Stop()
		for drawn := false; ; drawn = true {
			select {
			case <-stop:
				if drawn {
					fmt.Fprint(terminal, erase)
				}
				return
			case <-tick.C:
			}
			bytes, elapsed := uint64(p.bytes.Load()), time.Since(began)
			line := fmt.Sprintf("%s: %v", activity, elapsed.Truncate(time.Second))
			if bytes > 0 {
				line += fmt.Sprintf(", %s, %s/s", words.Size(bytes),
					words.Size(uint64(float64(bytes)/elapsed.Seconds())))
			}
			if percent := p.percent.Load(); percent > 0 {
				line += fmt.Sprintf(", %d %%", percent)
			}
			fmt.Fprint(terminal, erase+line)
		}
	}()
	return p
}

// SetPercent sets the percentage of the work that is done. The progress line omits a percentage of
// 0.
func (p *Progress) SetPercent(percent uint64) { p.percent.Store(percent) }

// Add adds to the number of processed bytes. It is safe for concurrent use.
func (p *Progress) Add(bytes int) { p.bytes.Add(int64(bytes)) }
