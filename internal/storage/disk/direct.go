package disk

import (
	"errors"
	"syscall"
	"unsafe"
)

// DirectUnit is the alignment of direct I/O: the offset and the length of a direct write must be
// multiples of it.
const DirectUnit = 4096

// maxDirectBytes bounds one direct write, and so the buffer that a file keeps.
const maxDirectBytes = 1 << 20

func (f *osFile) WriteDirectly() {
	if f.direct = setDirect(f.File, true); f.direct {
		Uncache(f.File) // otherwise each write would have to evict the cached pages that it replaces
	}
}

func (f *osFile) WriteAt(b []byte, off int64) (int, error) {
	if f.direct {
		if (off|int64(len(b)))%DirectUnit == 0 {
			// With EINVAL, the file system or the device needs another alignment.
			if n, err := f.writeAligned(b, off); !errors.Is(err, syscall.EINVAL) {
				return n, err
			}
		}
		f.direct, f.aligned = !setDirect(f.File, false), nil
	}
	return f.File.WriteAt(b, off)
}

// writeAligned writes b through a buffer whose address is a multiple of DirectUnit.
func (f *osFile) writeAligned(b []byte, off int64) (written int, err error) {
	if size := min(len(b), maxDirectBytes); size > len(f.aligned) {
		size = min(2*size, maxDirectBytes)
		buffer := make([]byte, size+DirectUnit)
		f.aligned = buffer[-uintptr(unsafe.Pointer(&buffer[0]))%DirectUnit:][:size]
	}
	for written < len(b) && err == nil {
		n := copy(f.aligned, b[written:])
		n, err = f.File.WriteAt(f.aligned[:n], off+int64(written))
		written += n
	}
	return written, err
}
