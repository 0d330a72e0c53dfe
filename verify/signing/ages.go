package signing

import (
	"slices"

	"oncegate/verify"
)

// Ages reports whether deliveries bear a signature that Sign can't renew, and that an app may
// find too old when they are sent later: one by a private key, over a time in the body, or that
// only another verifier understands.
func Ages(v *verify.Verifier) bool { return v != nil && slices.ContainsFunc(v.Schemes(), ages) }

func ages(scheme verify.Scheme) bool {
	spec := scheme.Spec
	if len(spec.Any) > 0 {
		return slices.ContainsFunc(scheme.Alternatives(), ages)
	}
	inBody := len(spec.Header) == 0 || spec.Time != nil && spec.Time.JSON+spec.Time.Form+spec.Time.Query != ""
	if !isPublic(spec) && !(inBody && (spec.Time != nil || scheme.Judges())) {
		return spec.HTTP != ""
	}
	if spec.Keys != nil {
		return true
	}
	secrets, err := scheme.Secrets()
	return err != nil || len(secrets) > 0 // without any it is an alternative that is not in use
}
