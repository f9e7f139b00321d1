// Package scenario defines the random distributions that generate simulation parameters.
//
// Most scenarios build on swarm testing (Groce et al., ISSTA 2012): because faults can mask one another, each run
// enables only a random subset. Sizes, limits and durations are drawn log-uniformly. Tune a value by hand only to catch
// a mutant or hit a coverage probe for a protocol rule. Name that mutant or probe in a comment.
//
// A draw's value depends only on the seed and the draw's name, so a run must not use a name twice. A new draw changes
// only the runs in which its value has an effect.
//
// Replay files store each random draw as a name and an option index. Renaming a draw or changing its options therefore
// changes the meaning of existing files.
//
// # What varies
//
// Faults occur in bursts, separated by healthy periods that last until a certain number of locks have been granted.
// After the last acquire and the last burst, the cluster must become quiescent. In three out of four runs with faults,
// every client must first complete a recovery phase. In one run in four, the clients sit idle for a long time before
// they are closed. Clients that are slow to simulate, such as real processes, get smaller and shorter runs than
// described here.
//
//   - Sizes and limits are log-uniform. Most runs have 16 to 64 operations, 1 to 3 clients, and up to 8 callers and
//     keys, so they take less than a millisecond and produce short counterexamples. One run in 27 has up to 16,384
//     operations, 256 callers per client and 256 keys. Occasionally up to 1,536 callers start concurrently, so a fault
//     in a single write can affect all of their requests.
//   - Arrivals: usually each caller waits for its call to return. In some runs the workload is open-loop: acquires keep
//     arriving at their own pace during an outage, until 32 calls are open.
//   - Options: in 30% of runs, this module's client uses its default options, and faults last long enough to trigger
//     the default timeouts. In the other runs it uses small tables and short timeouts. Spec.Options overrides both.
//     Some dial timeouts are shorter than a healthy dial.
//   - Speed: in most runs a message takes up to between 2 and 128 ms. In one run in twelve it takes under a
//     millisecond, and in another up to a second. Some clusters take up to 128 ms for every commit.
//   - Order: the leader may commit requests in any order, and a node may delay a reply so that later replies
//     overtake it.
//   - Durations: most delays are measured in milliseconds. In some runs, waits and leases last up to 65,535 s, backoffs
//     reach an hour, and partitions last for days. Some servers reject a client for an entire burst, driving its
//     backoff to the cap, and some do so for 300 dials. Some callers ask to wait for hours but set a deadline only
//     seconds away.
//   - Overlaps: an old connection can open, deliver data or end several seconds late, while newer connections are in
//     use. Some runs use only a few distinct delays, so that many events coincide.
//   - Counters: in some runs, clocks, owners, dial counters, tokens and operation IDs start near a 31-, 32-, 53-, 63-
//     or 64-bit boundary.
//   - Names: most are short, but some have the maximum length. In some runs, keys and addresses differ by a single
//     byte, and each node has many addresses. Half of the runs use the addresses of a real deployment: IPv4, IPv6 with
//     brackets and zones, or dotted names, whose hosts or ports may be prefixes of one another.
//   - The wire: owners, tokens and durations contain line feeds, reads end at any byte, and nodes send keep-alives. A
//     challenge can be late, malformed or missing, and a client can have the wrong secret.
//   - Broken nodes: a minority of nodes may freeze or stay down permanently, reply to everything with an error, or pass
//     the leader check and then fail every request. A node may also be slow for an entire burst. After the recovery
//     phase has used a connection for every kind of reply, the leader may freeze during a long wait.
//   - Slow connections: dials or challenges may be slow for the entire run, at some nodes or at all, up to the delay
//     that the client's bounds allow. During bursts, a dial may take a minute.
//   - Faults: each fault is disabled, rare or frequent in a given run (swarm testing). Package fault lists them all.
//
// A run is never milder than a correct client needs, except to save time. "What a sweep does not find" in sim/README.md
// lists what no run has; keep it current.
//
// Coverage probes count rare situations. A long sweep fails if any probe is never hit.
package scenario
