package pgstore_test

import (
	"strings"
	"testing"

	"oncegate/lock/store/pgstore"
)

func TestOptions(t *testing.T) {
	for _, o := range []pgstore.Options{
		{URL: "postgres://user:s3cr%t@host/db"},
		{URL: "postgres://user:s3cret@host:port/db"},
		{URL: "host=h password=s3cret port=x"},
		{URL: "postgres://user:s3cret@host/db", Pool: 1},
	} {
		_, err := pgstore.Open(o)
		if err == nil || strings.Contains(err.Error(), "s3cr") {
			t.Errorf("Open(%+v) = %v, want an error that hides the password", o, err)
		}
	}
}
