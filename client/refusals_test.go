package client_test

import (
	"context"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// Refused writes use no places in a session's window: it still works after more of them than it has
// places.
func TestRefusalsUseUpNoRoom(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	address, stop := oneNode()
	defer stop()
	c, err := client.New(client.Options{Endpoints: []string{address}, Timeout: 3 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx := context.Background()
	s, err := c.OpenSession(ctx)
	if err != nil {
		t.Fatal(err)
	}
	o := client.PushOptions{WriteOptions: client.WriteOptions{Session: s}}
	for i := range 1100 {
		if _, err := c.Push(ctx, "", [][]byte{[]byte("x")}, o); err == nil {
			t.Fatalf("push %d onto a stack that has no name", i)
		}
	}
	if p, err := c.Push(ctx, "a", [][]byte{[]byte("x")}, o); err != nil || p.Size != 1 {
		t.Errorf("%+v, %v", p, err)
	}
	if err := s.Close(ctx); err != nil {
		t.Error(err)
	}
}
