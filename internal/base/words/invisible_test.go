package words

import (
	"strconv"
	"testing"
)

func TestRevealKeepsOrdinaryText(t *testing.T) {
	for _, name := range []string{
		"", `a "b" \c`, "e\u0301 日本", "山田\u3000太郎", "葛\U000e0100", "\u0600١",
		"👩🏽\u200d💻", "❤\ufe0f\u200d🔥", "1\ufe0f\u20e3", "می\u200cخواهم", "PDF\u200cها", "അവന്\u200d",
		"🏴\U000e0067\U000e0062\U000e0073\U000e0063\U000e0074\U000e007f",
	} {
		if got := Reveal(name); got != name {
			t.Errorf("Reveal(%+q) = %s", name, got)
		}
	}
}

func TestRevealEscapesInvisibleCharacters(t *testing.T) {
	for _, want := range []string{
		`"\ufeffjobs"`, `"a\u200bb"`, `"a\u200db"`, `"é\u200cé"`, `"a\u00adb"`, `"a\u2060"`,
		`"a\u00a0b"`, `"a\u3000b"`, `"\u3164"`, `"\u2800"`, `"a\ufe0f"`, `"a\U000e0041"`,
		`"🏴\U000e0067"`, `"می\u200c"`, `"می\u200c\u200cخ"`, `"👩\u200d"`, `"a\u202e\n\xff\\"`,
		`"\"a"`, `"a "`, `"\ufeff` + "👩\u200d💻" + `"`,
	} {
		name, err := strconv.Unquote(want)
		if got := Reveal(name); err != nil || got != want {
			t.Errorf("Reveal(%+q) = %s, want %s; %v", name, got, want, err)
		}
	}
}
