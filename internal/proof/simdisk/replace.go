package simdisk

// Wipe empties the disk, as if it were replaced by a new one. Open files can't be used any more.
func (m *Mem) Wipe() { m.Restore(NewMem(0)) }

// Restore replaces all files by those of another disk: a backup, or an older copy made by Clone.
// Open files can't be used any more. The other disk is not changed.
func (m *Mem) Restore(image *Mem) {
	c := image.Clone()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.life++
	m.now, m.durable, m.pending = c.now, c.durable, c.pending
}

// Evict drops the page cache, except for unsynced writes. Reads then return what is on the disk,
// and not what a failed Datasync or a lost write has left only in the cache.
func (m *Mem) Evict() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, f := range m.now {
		f.evict()
	}
}

func (f *inode) evict() {
	f.now = f.durable.clone()
	for _, c := range f.pending {
		f.apply(&f.now, c)
	}
}
