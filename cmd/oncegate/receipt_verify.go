package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"oncegate/admin"
	"oncegate/admin/display"
)

func (p *program) receiptVerifyCommand() *cobra.Command {
	var keyFile string
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "verify FILE",
		Short: "Check a receipt's signature, and print what it says",
		Long: `verify checks that a receipt was signed with the key whose public half --key names, and
prints it; it ends with 1 where it was not. It needs neither configuration nor store.
"openssl pkey -in receipt.pem -pubout" prints the public half of a receipt_key.`,
		Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			if keyFile == "" {
				return &usageError{errors.New("--key is required: the file with the issuer's public key")}
			}
			key, keyErr := p.readFile(keyFile)
			text, err := p.readFile(args[0])
			if err := errors.Join(keyErr, err); err != nil {
				return err
			}
			receipt, err := admin.VerifyReceipt(string(text), key)
			switch {
			case err != nil:
				return ofDesk(err)
			case asJSON:
				return json.NewEncoder(p.stdout).Encode(receipt)
			}
			return p.printReceipt(receipt)
		},
	}
	cmd.Flags().StringVar(&keyFile, "key", "", "the `file` with the public key, in PEM; required")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print all that was signed, as JSON")
	return cmd
}

func (p *program) printReceipt(r *admin.Receipt) error {
	c := &r.Event.Claim
	fmt.Fprintf(p.stdout, "The signature holds. At %s the %s store of %s said:\n\n", r.IssuedAt.Format(time.RFC3339), r.Store, c.Namespace)
	fmt.Fprintf(p.stdout, "event %s of %s: %s\n\n", orDash(printable(c.Key)), c.Scope, display.Verdict(c))
	for _, fact := range [][2]string{
		{"first delivery", c.FirstSeen.Format(time.RFC3339)}, {"last change", c.Changed.Format(time.RFC3339)}, {"reason", c.Reason},
		{"deliveries", number(c.Deliveries)}, {"attempts", number(c.Attempt)}, {"stored answer", number(c.AnswerStatus)},
		{"body's SHA-256", c.Payload}, {"tags", strings.Join(c.Tags, " ")}, {"evidence", r.Evidence},
	} {
		fmt.Fprintf(p.stdout, "  %-15s %s\n", fact[0], orDash(printable(fact[1])))
	}
	return printTimeline(p.stdout, r.Event)
}
