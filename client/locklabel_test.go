package client

import (
	"crypto/rand"
	"errors"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"
)

// A value with a label is short at the quota, and gives the label back, whatever the host's name.
func TestLockLabelValue(t *testing.T) {
	for _, host := range []string{"", "web-1", "my host", "fe80::1", strings.Repeat("é", 127)} {
		for _, label := range []string{
			"a", " [::1]:80 é ", "h:1:" + rand.Text() + " inner", strings.Repeat("x", MaxLabelBytes),
			strings.Repeat("x", MaxLabelBytes-1),
		} {
			value := newLockValue(host, label)
			isFit := len(value) <= maxLockValueBytes && utf8.ValidString(value)
			if got := holderOf([]byte(value)).Label; got != label || !isFit {
				t.Errorf("the value %q of %d bytes has the label %q, want %q", value, len(value), got, label)
			}
		}
		plain := newLockValue(host, "")
		form := regexp.MustCompile(`^` + host + `:\d+:[A-Z2-7]{26}$`)
		if h := holderOf([]byte(plain)); !form.MatchString(plain) || h.Label != "" {
			t.Errorf("the value without a label is %q, and has the label %q", plain, h.Label)
		}
	}
}

func TestLockLabelIsChecked(t *testing.T) {
	overPipes(t, func(t *testing.T) {
		c := newClient(t, soon, nowhere(t))
		tooLong := strings.Repeat("x", MaxLabelBytes+1)
		for _, label := range []string{tooLong, "\xff", "a\nb", "\x00", "\x1b[2J", `"`, `\`} {
			_, err := c.Lock(t.Context(), "l", LockOptions{Label: label, Wait: -1})
			if !errors.Is(err, &Error{Code: codeBadRequest}) {
				t.Errorf("the label %q gets %v", label, err)
			}
			if h := holderOf([]byte("h:1:" + rand.Text() + " " + label)); !h.Held || h.Label != "" {
				t.Errorf("another writer's label %q gives %+v", label, h)
			}
		}
		for _, err := range c.WatchHolder(t.Context(), "", WatchHolderOptions{}) {
			if !errors.Is(err, &Error{Code: codeBadRequest}) {
				t.Errorf("a lock without a name gets %v", err)
			}
		}
	})
}
