package trace

// An Owner is a comparable handle for the opaque bytes that identify an acquire on the wire. The bytes themselves are
// in [Event.OwnerName].
type Owner struct {
	// Client is the client that wrote the bytes or, if no client did, the client to which they were sent. It is None in
	// an event without an owner.
	Client int16
	// N is a nonzero hash of the bytes. Unlike a serial number it does not depend on the order in which owners appear,
	// so it adds no states to a model-checking run.
	N uint64
}

// OwnerOf returns the handle for the owner bytes name of a client.
func OwnerOf(client int16, name []byte) Owner {
	return Owner{Client: client, N: hashBytes(0xa0761d6478bd642f, name) | 1}
}
