// Command outdated declares a trait that only earlier versions had, and so does not compile.
package main

import "ticketing/model/trace"

var traits = trace.Traits{EveryNode: true}

func main() {}
