package client

import (
	"errors"
	"io"
	"net/http"
	"testing"
)

// A write counts as not applied if its transport fails without reading the body. The transport must
// then be unable to send that body later.
func TestUploadStaysUnsentAfterATransportError(t *testing.T) {
	var body io.Reader
	breaks := withoutHooks(func(r *http.Request) (*http.Response, error) {
		body = r.Body
		return nil, io.ErrUnexpectedEOF
	})
	withHTTP(t, &http.Client{Transport: breaks}, func(t *testing.T, c *Client) {
		if _, err := push(c, "k"); !errors.Is(err, ErrNotApplied) {
			t.Fatalf("got %v", err)
		}
		if late, err := io.ReadAll(body); len(late) > 0 || err == nil {
			t.Errorf("%d bytes were read after the call: %v", len(late), err)
		}
	})
}
