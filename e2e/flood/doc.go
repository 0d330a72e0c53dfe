// Package flood tests that oncegate keeps serving legitimate webhooks during
// denial-of-service attacks.
//
// The oncegate binary runs in a control group with the memory limit from deploy/k8s. Several
// providers send signed events at a steady rate, some of them twice. Meanwhile, clients that
// have no secret run all the attacks in attacks.go at once. The slow clients stay below the limit
// on connections, because oncegate does not defend against more of them.
//
// The test checks that:
//   - the process survives;
//   - every legitimate delivery gets a 2xx within its provider's timeout;
//   - every acknowledged event runs, and no event runs twice;
//   - no forged request reaches the app on a route that requires a signature;
//   - the size of the delivery log stays bounded.
//
// Another test fills the journal during a store outage, and restarts oncegate under the same limit.
// A third sends large batches under that limit, and measures what each store keeps.
package flood
