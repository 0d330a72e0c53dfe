package verify_test

import (
	"bytes"
	"context"
	"testing"

	"oncegate/verify"
	"oncegate/verify/signing"
)

func BenchmarkVerify(b *testing.B) {
	for name, s := range map[string]verify.Spec{"timed list": stripe(), "space list": standard(), "one header": hub()} {
		b.Run(name, func(b *testing.B) {
			v, err := verify.Compile([]verify.Spec{s}, verify.Options{Secrets: secrets("whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3")})
			if err != nil {
				b.Fatal(err)
			}
			d, err := signing.Complete(v, post(string(bytes.Repeat([]byte("x"), 4096)), "webhook-id", "msg_1"), arrived)
			if err != nil {
				b.Fatal(err)
			}
			b.SetBytes(int64(len(d.Body)))
			b.ReportAllocs()
			for b.Loop() {
				if err := v.Verify(context.Background(), d); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
