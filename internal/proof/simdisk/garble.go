package simdisk

// garbleDefault is the percentage of a new disk.
const garbleDefault = 20

// SetGarble sets how many percent of the unsynced writes leave noise after a crash, instead of
// being kept, lost or torn. Some sectors of such a write then have random content, even where they
// had durable content before, or where the write would have changed nothing.
func (m *Mem) SetGarble(percent int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.garble = percent
}

// garbles decides whether a write leaves noise after a crash. With 0 percent it uses no random
// number.
func (r *random) garbles(c change, percent int) bool {
	return percent > 0 && (c.n > 0 || c.cuts()) && r.below(100) < percent
}

// cuts says whether a truncation ends within a sector: a file system that shortens the file then
// writes that again, with zeros behind the end.
func (c change) cuts() bool { return c.truncate && c.at%sectorBytes > 0 }

// scramble decides for each sector of a write by itself whether it is lost, kept or noise.
func (f *inode) scramble(c change, r *random) {
	if c.truncate {
		shorter := c.at < f.durable.size
		if f.apply(&f.durable, c); shorter && r.below(2) == 0 {
			f.noise(change{at: c.at - 1, n: 1}, r)
		}
		return
	}
	for i := range c.sectors() {
		s := f.sector(c, i)
		switch r.below(3) {
		case 0:
		case 1:
			f.apply(&f.durable, s)
		default:
			f.noise(s, r)
		}
	}
}

// noise fills the whole sector that a write lies in, as far as the file reaches.
func (f *inode) noise(s change, r *random) {
	first := s.at / sectorBytes * sectorBytes
	end := min(first+sectorBytes, max(f.durable.size, s.at+s.n))
	b := make([]byte, end-first)
	for i := range b {
		b[i] = byte(r.next())
	}
	f.durable.write(b, first)
}
