package verify_test

import (
	"slices"
	"testing"

	"oncegate/verify"
)

func TestCredentials(t *testing.T) {
	token := verify.Spec{Token: true, Header: []string{"x-gitlab-token"}}
	for name, c := range map[string]struct {
		spec verify.Spec
		want []string
	}{
		"token":     {token, []string{"X-Gitlab-Token"}},
		"basic":     {verify.Spec{Basic: true, Secrets: []string{"user:password"}}, []string{"Authorization"}},
		"in a list": {verify.Spec{Any: []verify.Spec{token, hub(), token}}, []string{"X-Gitlab-Token"}},
		"query":     {verify.Spec{Token: true, Query: "code"}, nil},
		"signature": {hub(), nil},
		"jwt":       {verify.Spec{JWT: "HS256", Header: []string{"X-Token"}, Claims: &verify.Claims{NoExpiry: true}}, []string{"X-Token"}},
	} {
		t.Run(name, func(t *testing.T) {
			v := mustCompile(t, c.spec, verify.Options{Secrets: secrets("s3cret-of-some-length-for-hs256-keys")})
			if got := v.Credentials(); !slices.Equal(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
	if (*verify.Verifier)(nil).Credentials() != nil {
		t.Error("a nil Verifier returned credential headers")
	}
}
