package invariant

// HadTwins reports whether the client has had twins since it last started.
func (c *Checker) HadTwins(client int16) bool { return c.clients[client].view.HadTwins }
