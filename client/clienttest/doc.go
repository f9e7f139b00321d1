// Package clienttest provides a Ticketing service for tests, and a network with faults between it and its clients. It
// is to package client what net/http/httptest is to net/http:
//
//	service := clienttest.New(clienttest.Options{Nodes: 3})
//	defer service.Close()
//	c, err := client.New(service.ClientOptions())
//
// The service runs the nodes of package sim/server, as simulated worlds do, and keeps all state in memory. Its
// connections are pipes in memory, or TCP on loopback. With pipes a test can run in a bubble of testing/synctest: then
// it does not depend on how busy the machine is.
//
// While a test runs, it can change the leader or leave the service without one (SetLeader), and make the service answer
// Busy (SetFull). Service.Network resets connections, holds replies back, makes writes fail, and injects random faults.
//
// A test that plays a node by hand needs no Service: it accepts connections from Network.Listen.
package clienttest
