package backup

import (
	"slices"
	"time"
)

// Span returns when the oldest full backup of a subfolder was created, and the subfolder's newest
// position. It normally reads only the newest file, so unlike Open it is quick, and does not verify
// the backup.
func Span(dir string) (begin time.Time, end Position, err error) {
	l, err := list(dir)
	if err != nil {
		return begin, end, err
	}
	if len(l.fulls) == 0 {
		return begin, end, ErrNoFull
	}
	for _, f := range slices.Backward(l.current()) {
		found := false
		err = readFile(f.path, nil, func(d *decoder) error {
			if d.Kind == KindFull {
				end = d.Position
				found = true
				return nil
			}
			return d.readEntries(func(e *Entry) bool {
				end = e.position()
				found = true
				return true
			})
		})
		if found { // ignore err, because the newest log file may end within a record
			return l.fulls[0].created, end, nil
		}
	}
	return begin, end, err
}
