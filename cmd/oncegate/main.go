// Command oncegate is a reverse proxy that stops duplicate webhooks.
// Run `oncegate help` for a list of commands, or see docs/reference/cli.md.
//
// The commands are in internal/cli, and the server that they start is in internal/server.
package main

import (
	"context"
	"os"

	"oncegate/cmd/oncegate/internal/cli"
	"oncegate/cmd/oncegate/internal/systemd"
)

func main() {
	code := cli.Run(context.Background(), os.Args[1:], os.Environ(), os.Stdin, os.Stdout, os.Stderr)
	// If a service ends before its server starts, as after a usage error, connections may be
	// waiting on its sockets. Reject them. The command has already reported why it failed.
	unused, _ := systemd.Inherit()
	unused.Close()
	os.Exit(code)
}
