package simdisk

// What happens to a disk that nobody uses: between a Crash and the next start.

// Content is all that a file holds; nil: there is none.
func (m *Mem) Content(name string) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	f := m.now[name]
	if f == nil {
		return nil
	}
	b := make([]byte, f.now.size)
	f.now.read(b, 0)
	return b
}

// Put replaces a file, durably and whatever the quota is; nil removes it.
func (m *Mem) Put(name string, content []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.now, name)
	delete(m.durable, name)
	if content != nil {
		f := &inode{}
		f.now.write(content, 0)
		f.durable.write(content, 0)
		m.now[name], m.durable[name] = f, f
	}
}
