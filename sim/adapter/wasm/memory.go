package wasm

const (
	pageSize  = 64 << 10
	growthMax = 128 << 20 // limit on the snapshot's size and on each process's growth beyond it
	memoryMax = 3 * growthMax
)

// A memory is a machine's linear memory. It implements experimental.LinearMemory.
//
// WebAssembly memory cannot shrink, so restoring the snapshot resets the contents but not the size. The restored Go
// runtime does not know about the extra space and asks for more, so the nominal size grows with every run. Actual usage
// does not grow, because the runtime reuses the same addresses.
type memory struct {
	region
	data  []byte // its length is the nominal size
	saved int    // size of the snapshot
	grown int    // bytes added since the last save or restore

	isExhausted bool // a request for more memory was refused
}

// Reallocate grows the memory to size bytes. It returns nil if that exceeds the limit.
func (m *memory) Reallocate(size uint64) []byte {
	grown := m.grown + int(size) - len(m.data)
	if grown > growthMax {
		m.isExhausted = true
		return nil
	}
	m.grown = grown
	m.data = m.resize(int(size))
	return m.data
}

// save takes a snapshot of the memory.
func (m *memory) save() error {
	m.saved = len(m.data)
	m.grown = 0
	return m.snapshot(m.saved)
}

// restore resets the memory to the snapshot.
func (m *memory) restore() error {
	used := m.saved + m.grown
	m.grown, m.isExhausted = 0, false
	return m.revert(used)
}

// spent reports whether the nominal size is too close to memoryMax to run another process.
func (m *memory) spent() bool { return len(m.data) > memoryMax-growthMax }
