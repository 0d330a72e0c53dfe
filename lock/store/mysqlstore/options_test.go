package mysqlstore_test

import (
	"strings"
	"testing"

	"oncegate/lock/store/mysqlstore"
)

func TestOptions(t *testing.T) {
	for _, o := range []mysqlstore.Options{
		{URL: "mysql://user:s3cr%t@host/db"},
		{URL: "mysql://user:s3cret@host/db?timeout=x"},
		{URL: "mysql://user:s3cret@host/"},
		{URL: "postgres://user:s3cret@host/db"},
		{URL: "mysql://user:s3cret@host/db", Pool: 1},
	} {
		_, err := mysqlstore.Open(o)
		if err == nil || strings.Contains(err.Error(), "s3cr") {
			t.Errorf("Open(%+v) = %v, want an error that hides the password", o, err)
		}
	}
}
