package native

import "fmt"

// EncodeCommand appends the encoding of c to dst. Equal commands have equal encodings.
func EncodeCommand(dst []byte, c Command) []byte { return Operations.Encode(dst, c) }

// DecodeCommand decodes the output of EncodeCommand. The command's values alias the input.
func DecodeCommand(encoded []byte) (Command, error) {
	o := Operations.Write(encoded)
	a, err := o.Decode(encoded)
	if err != nil {
		return nil, fmt.Errorf("decode command: %w", err)
	}
	return o.Value(a).(Command), nil
}

// EncodeQuery appends the encoding of q to dst.
func EncodeQuery(dst []byte, q Query) []byte { return Operations.Encode(dst, q) }
