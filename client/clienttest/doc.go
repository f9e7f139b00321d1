// Package clienttest provides a Ticketing server for tests, and a network that injects faults between the server and
// its clients. It is to package client what net/http/httptest is to net/http:
//
//	srv := clienttest.New(clienttest.Options{Nodes: 3})
//	defer srv.Close()
//	c, err := client.New(srv.ClientOptions())
//
// The server runs the same state machine as the simulator, package sim/engine/server, and keeps all state in memory.
// Connections are in-memory pipes by default, or TCP on loopback. With pipes, a test can run in a testing/synctest
// bubble, which makes it independent of machine load.
//
// A test can change or remove the leader with [Server.SetLeader], simulate overload with [Server.SetFull], and make a
// node hang with [Server.SetStall]. The server's [Network] can reset connections, hold back replies, fail writes, and
// inject random faults. [Network.DialLink] opens a connection with latency.
//
// To test a whole program under seeded faults, use package sim/apptest, which builds on this package.
//
// To script a node by hand, skip the Server and accept connections from [Network.Listen].
package clienttest
