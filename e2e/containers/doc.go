// Package containers follows docs/guides/containers.md for Compose, Sail, one container and a PaaS,
// and other-frameworks.md for Compose and a PaaS, with podman and docker-compose. Each test compares a
// site's pages with and without oncegate.
//
// Run the tests with "make long SUITE=containers", which starts the engine in private namespaces.
package containers
