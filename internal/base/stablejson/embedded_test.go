package stablejson

import "testing"

type (
	first  struct{}
	second struct{}
)

func (*first) MarshalJSON() ([]byte, error)  { return []byte("1"), nil }
func (*second) MarshalJSON() ([]byte, error) { return []byte("2"), nil }

// The two methods hide each other, so the struct is encoded field by field.
func TestNilUnexportedEmbeddedMarshalers(t *testing.T) {
	text, err := Current.Marshal(struct {
		*first  `json:"a"`
		*second `json:"b"`
	}{})
	if string(text) != `{"a":null,"b":null}` || err != nil {
		t.Errorf("got %s, %v", text, err)
	}
}
