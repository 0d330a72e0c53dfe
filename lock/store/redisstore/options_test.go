package redisstore_test

import (
	"strings"
	"testing"

	"oncegate/lock/store/redisstore"
)

func TestOptions(t *testing.T) {
	for _, o := range []redisstore.Options{
		{URL: "redis://user:s3cr%t@host"},
		{URL: "redis://user:s3cret@host/db"},
		{URL: "redis+ring://user:s3cret@host"},
		{URL: "redis+sentinel://user:s3cret@host"},
		{URL: "mysql://user:s3cret@host/db"},
		{URL: "redis://user:s3cret@host", Pool: 1},
	} {
		_, err := redisstore.Open(o)
		if err == nil || strings.Contains(err.Error(), "s3cr") {
			t.Errorf("Open(%+v) = %v, want an error that hides the password", o, err)
		}
	}
}
