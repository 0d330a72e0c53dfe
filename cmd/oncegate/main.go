// Command oncegate is a reverse proxy that stops duplicate webhooks.
// Run `oncegate help` for a list of commands, or see docs/reference/cli.md.
//
// The commands are in internal/cli, and the server that they start is in internal/server.
package main

import (
	"context"
	"os"

	"oncegate/cmd/oncegate/internal/cli"
)

func main() {
	os.Exit(cli.Run(context.Background(), os.Args[1:], os.Environ(), os.Stdin, os.Stdout, os.Stderr))
}
