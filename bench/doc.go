// Package bench measures oncegate's performance. Its tests need the integration build tag.
// Without flags they run briefly, only to check that the benchmarks work.
//
//	make bench
//
// compares oncegate on each store with nginx and a bare httputil.ReverseProxy, in front of
// an app that responds immediately. Related benchmarks run in alternating rounds, so that
// background load affects them equally. Their ratios are therefore more reliable than the
// absolute numbers. results/latest.md contains a run of an earlier build.
//
//	make bench-scale
//
// fills each store with ten million done claims. It reports their size, the latency compared
// with an empty store, the cost of purging, and the growth after a simulated day. Set SCALE
// to change the number of claims, or STORE to select a store.
//
//	make storm
//
// sends a million duplicates of one event and checks that memory and disk use stay bounded.
package bench
