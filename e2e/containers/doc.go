// Package containers follows the guides for Compose, Sail, one container, Kamal and a PaaS, on
// Docker. Each test compares a site's pages and webhooks with and without oncegate.
//
// Run the tests with "make long SUITE=containers", which starts Docker in private namespaces.
package containers
