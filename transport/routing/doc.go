// Package routing finds the route that a request is on, however its target is
// written.
//
// # Too much is better than too little
//
// An app runs one handler for many spellings of a path: that is the work of a
// web server's normalization, of PHP's script names, and of each framework's
// router. What oncegate did not recognize would pass it by and run unverified;
// what it takes for a route too much is verified, and refused where it is no
// delivery. So [Table] takes every spelling that some server or framework is known
// to take, whichever of them the app stands on: none needs to be named. What would
// take more than spellings, and could be another handler's, must be said: other
// case ([Pattern].IgnoreCase), further segments ([Pattern].Prefix), and handlers
// that the query chooses ([Pattern].Match).
//
// It has a price. A signed delivery in a spelling that the app does not take goes
// to another page, whose 2xx makes its event done. And a route that lets strangers
// through must not take what may be another's: see [Table.Rival].
//
// # What it costs
//
// A target that is written plainly, as nearly all are, is looked up in a map, and
// nothing is allocated. Everything else is for the few.
package routing
