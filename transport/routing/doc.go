// Package routing matches requests to routes, including the many variants of a URL that
// reach the same handler.
//
// # URL variants
//
// Web servers, PHP and frameworks all normalize paths. For example, /index.php/hook and
// //hook/ may both run the handler for /hook. A variant that oncegate missed would bypass
// verification, so [Table] matches every variant that any known server or framework accepts.
//
// Broader rules could capture other handlers, so they must be enabled in the [Pattern]:
// ignoring case, matching a prefix, and selecting the handler by a query field.
//
// Generous matching has two costs. If a signed delivery uses a variant that the app does not
// accept, another page may return 2xx and mark the event as done. Also, a route that accepts
// unauthenticated requests must not capture those of another route. See
// [Table.MayReachOther].
//
// # Performance
//
// A path that needs no normalization is looked up in a map without allocating.
package routing
