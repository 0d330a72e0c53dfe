// Package testenv starts real servers for tests: PostgreSQL, MariaDB, Redis, RabbitMQ, nginx
// and PHP-FPM. In the root module, tests that start a server need the integration build tag.
//
// # One server for one test
//
// Each function named after a server starts it, waits until it is ready, and stops it when
// the test ends:
//
//	func TestRestart(t *testing.T) {
//		r := testenv.Redis(t)
//		r.Pause(t)   // SIGSTOP: connections stay open but get no replies
//		r.Resume(t)
//		r.Kill(t)    // SIGKILL: unsaved data is lost
//		r.Start(t)   // restarts with the same port and data
//	}
//
// # One server for a package
//
// Starting a database takes a second or two, so tests that do not disrupt the server can
// share it. Each test gets its own empty database:
//
//	var servers testenv.Set
//
//	func TestMain(m *testing.M) { os.Exit(servers.Run(m)) }
//
//	func TestClaim(t *testing.T) {
//		name := servers.MariaDB(t).Database(t)
//		...
//	}
//
// # Isolation
//
// [Main] hides the host's variables, umask and time zone from a package's tests.
//
// Servers listen on free loopback ports or on Unix sockets in a temporary directory. If the
// tests run as root, servers run as an unprivileged user, because several of them do not
// allow root. On Linux, the kernel stops the servers if the test binary is killed.
//
// If a server is not installed, the test fails and names the Debian package. It is never
// skipped.
package testenv
