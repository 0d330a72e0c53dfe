package display

import (
	"strings"

	"oncegate/admin"
	"oncegate/internal/strictyaml"
)

// BeyondRetention warns that a period reaches beyond the given retentions. It returns "" if there
// are none.
func BeyondRetention(exceeded []admin.Retention) string {
	if len(exceeded) == 0 {
		return ""
	}
	var limits []string
	for _, r := range exceeded {
		subject := "the delivery log"
		if r.Scope != "" {
			subject = r.Scope
		}
		limits = append(limits, strictyaml.FormatDuration(admin.Seconds(r.Seconds))+" for "+subject)
	}
	return "the period begins before the retention (" + strings.Join(limits, ", ") + "), so older results may be missing"
}
