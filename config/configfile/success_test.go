package configfile

import (
	"fmt"
	"strings"
	"testing"
)

func TestRedirectMustBeNamedExactly(t *testing.T) {
	for success, message := range map[string]string{
		`[302]`:                    "must name a redirect's status and its target's path",
		`[3xx]`:                    "must name a redirect's status and its target's path",
		`["304 /thanks"]`:          "must name a redirect's status and its target's path",
		`["302 https://a/"]`:       "must name a redirect's status and its target's path",
		`["302 /index.php/*"]`:     "could match a login page",
		`["302 /*"]`:               "could match a login page",
		`["302 /a"], agent: track`: "set agent: off",
	} {
		_, err := loadOrder(t, "", orderStripe+"success: "+success)
		if !strings.Contains(fmt.Sprint(err), message) {
			t.Errorf("%s: got error %v, want %q", success, err, message)
		}
	}
}
