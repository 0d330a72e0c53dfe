// Package bench measures oncegate's performance. Its tests need the integration build tag.
// Without flags they run briefly, only to check that the benchmarks work.
//
//	make bench
//
// compares a Laravel app behind oncegate with the same app when it deduplicates events itself.
// It then measures oncegate's own cost on each store, and against nginx and httputil.ReverseProxy.
// Related benchmarks run in interleaved rounds, so that background load affects them equally.
// Their ratios are therefore more reliable than the absolute numbers. The report and a chart
// are written to bin/bench, and results.md and stores.md are copies of reports.
//
//	make long SUITE=bench-scale
//
// fills each store with ten million done claims. It reports their size, the latency compared
// with an empty store, the cost of purging, and the growth after a simulated day. Set SCALE
// to change the number of claims, or STORE to select a store. With a million claims, it also checks
// how many bytes an idle replica and the everyday commands read from SQLite and PostgreSQL.
package bench
