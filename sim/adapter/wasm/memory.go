package wasm

const (
	pageSize  = 64 << 10
	growthMax = 128 << 20 // limits the snapshot, and what a process adds to it
	memoryMax = 3 * growthMax
)

// A memory is the linear memory of a machine. It implements experimental.LinearMemory.
//
// WebAssembly memory cannot shrink. After a restore, the guest's runtime reuses the addresses above the snapshot, but
// asks for more memory before it does. The nominal size therefore rises from run to run.
type memory struct {
	region
	data  []byte // has the nominal size
	saved int    // size of the snapshot
	grown int    // bytes that were added since the last save or restore
}

// Reallocate grows the memory to size bytes. It returns nil if that exceeds the limit.
func (m *memory) Reallocate(size uint64) []byte {
	grown := m.grown + int(size) - len(m.data)
	if grown > growthMax {
		return nil
	}
	m.grown = grown
	m.data = m.resize(int(size))
	return m.data
}

// save takes the snapshot.
func (m *memory) save() error {
	m.saved = len(m.data)
	m.grown = 0
	return m.snapshot(m.saved)
}

// restore returns to the snapshot.
func (m *memory) restore() error {
	used := m.saved + m.grown
	m.grown = 0
	return m.revert(used)
}

// spent reports whether the nominal size leaves too little room for another process.
func (m *memory) spent() bool { return len(m.data) > memoryMax-growthMax }
