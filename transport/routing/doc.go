// Package routing matches requests to routes, including the many variants of a URL that
// reach the same handler.
//
// # URL variants
//
// Web servers, PHP and frameworks all normalize paths. For example, /index.php/hook and
// //hook/ may both run the handler for /hook. A variant that oncegate missed would bypass
// verification, so [Table] matches the variants that known servers and frameworks accept.
//
// Broader rules could capture other handlers, so they must be enabled in the [Pattern]:
// ignoring case, matching a prefix, and selecting the handler by a query field.
//
// Generous matching needs three safeguards. The app may treat a variant as another page and
// return a 2xx, so only a [URLForm] of the route may deliver events. A route that accepts
// unauthenticated requests must not capture those of another route; see
// [Table.MayReachOther]. Pages that resemble a route must keep working; see Request.PageView.
//
// # Performance
//
// A path that needs no normalization is looked up in a map without allocating.
package routing
