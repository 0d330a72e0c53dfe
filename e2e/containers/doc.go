// Package containers follows docs/guides/containers.md for Compose, Sail, one container and a PaaS,
// and other-frameworks.md for Compose and a PaaS, on Docker. Each test compares a site's pages and
// webhooks with and without oncegate.
//
// Run the tests with "make long SUITE=containers", which starts Docker in private namespaces.
package containers
