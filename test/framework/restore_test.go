package framework

import (
	"bufio"
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/drystone-store/drystone"
)

// saveText leaves a snapshot of a text in a data directory.
func (b *bubble) saveText(o drystone.Options, state string) {
	b.Helper()
	log := follow(b.open(o), new(text).apply)
	defer log.Close()
	b.propose(log, state, 1)
	snapshotAfter(b.T, log.Node(), func() { b.propose(log, "", 1) })
}

// bufio.NewReader returns a *bufio.Reader as it is, so the loop loses no bytes to a second buffer.
func TestRestoreOfDiskLogIsBuffered(t *testing.T) {
	t.Parallel()
	for name, state := range map[string]string{
		"empty": "",
		"short": "format 1\nrow\n",
		"long":  "format 1\n" + strings.Repeat("row\n", 50_000),
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(b *bubble) {
				o := b.options(1, 1, "--snapshot-entries=1")
				if state != "" {
					b.saveText(o, state)
				}
				var restored []string
				log := follow(b.openDisk(o, nil), func(e *drystone.Entry) {
					if _, isBuffered := e.Restore.(*bufio.Reader); isBuffered {
						header, _ := bufio.NewReader(e.Restore).ReadString('\n')
						rows, _ := io.ReadAll(e.Restore)
						restored = append(restored, header+string(rows))
					}
					e.Position()
				})
				b.must(log.Sync(b.Context()))
				if len(restored) != 1 || restored[0] != state {
					b.Errorf("the loop has restored %.40q, want %d bytes once", restored, len(state))
				}
			})
		})
	}
}

func TestRestoreLeftInBufferStopsDiskLog(t *testing.T) {
	inBubble(t, func(b *bubble) {
		o := b.options(1, 1, "--snapshot-entries=1")
		b.saveText(o, strings.Repeat("row\n", 100))
		var faulty text
		log := follow(b.openDisk(o, nil), func(e *drystone.Entry) {
			if e.Restore != nil {
				faulty.state, _ = bufio.NewReader(e.Restore).ReadBytes('\n')
			} else {
				faulty.apply(e)
			}
			e.Position()
		})
		if err := log.Node().Wait(); err == nil || !strings.Contains(err.Error(), "4 of the 400") {
			b.Errorf("Wait returns %v", err)
		}
	})
}

// A state in memory can be read without short reads, byte by byte, and with WriteTo.
func TestRestoreOfLogKeepsItsMethods(t *testing.T) {
	inBubble(t, func(b *bubble) {
		o, state := b.options(1, 1, "--snapshot-entries=1"), strings.Repeat("row\n", 5000)
		b.saveText(o, state)
		var restored bytes.Buffer
		log := follow(b.open(o), func(e *drystone.Entry) {
			if e.Restore == nil {
				return
			}
			first, _ := e.Restore.(io.ByteReader).ReadByte()
			restored.WriteByte(first)
			part := make([]byte, len(state)/2)
			e.Restore.Read(part)
			restored.Write(part)
			io.Copy(&restored, e.Restore)
		})
		b.must(log.Sync(b.Context()))
		if restored.String() != state {
			b.Errorf("the loop has restored %d bytes that differ from the state", restored.Len())
		}
	})
}
