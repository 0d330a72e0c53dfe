// Package proxy serves the public HTTP listener. It verifies deliveries on the
// configured routes and hands them to package engine. It passes all other traffic
// through to the app unchanged.
//
// # The path of a delivery
//
// [Handler.ServeHTTP] finds the route, and calls serveDelivery. On an enforced route,
// exchange.enforce then runs six steps: admit, read, verify, extract the key, deliver and respond.
//
// A route with "run: turns" skips these steps. It passes each request through once it has its turn.
//
// Two rules hold throughout. Nothing is claimed before it is verified. A sender gets a
// success only when it may stop retrying; see docs/reference/guarantees.md.
//
// A step that fails returns an error, either directly or as part of its result. Package
// engine/problem maps that error to the result and status of the response.
//
// A delivery stays on its own goroutine until it is finished, even if the sender
// disconnects. Only pass-through and observed requests end when their client leaves.
//
// # Files
//
//	handler.go       dispatches requests, and passes other traffic through
//	path.go          finds the route of a request, whichever URL variant it uses
//	endpoints.go     chooses among the routes that share a URL
//	route.go         decides whether a request on a route is a delivery
//	enforce.go       the six steps
//	backlog.go       keeps the requests that waited during a restart
//	admit.go         checks that need only the headers
//	read.go          reads the body
//	inspect.go       authenticates a delivery and extracts its event keys
//	expected.go      checks the parts of a delivery that are not signed
//	queuehandlers.go keeps public requests away from the handlers of queues
//	capacity.go      accounts for memory and for unauthenticated clients
//	response.go      writes an engine.Result as an HTTP response
//	report.go        what is recorded about the exchange
//	observe.go       routes that only report what enforcing would do
//	duplicates.go    counts the duplicates on those routes
//	turns.go         requests that only take turns
//	reverseproxy.go  streams the traffic that is not claimed
//	statuswriter.go  records the status of such a response
//	pagelock.go      delays a page while a delivery works on its object
//	pagebody.go      reads a page's small body to find that object
//	dryrun.go        explains a delivery without a store or an app
package proxy
