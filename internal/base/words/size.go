package words

import "fmt"

// Size formats a number of bytes for display, in binary units with one decimal.
func Size(n uint64) string {
	for i, unit := range []string{"TiB", "GiB", "MiB", "KiB"} {
		if bytes := uint64(1) << (40 - 10*i); n >= bytes {
			return fmt.Sprintf("%.1f %s", float64(n)/float64(bytes), unit)
		}
	}
	return fmt.Sprintf("%d B", n)
}
