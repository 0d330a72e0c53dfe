package configfile

import (
	"testing"
)

func TestExpand(t *testing.T) {
	vars := &variables{
		env: map[string]string{
			"HOST": "db.example", "HOSTPORT": "db.example:3306", "V6": "::1", "SOCKET": "/run/db.sock", "PORT": "3306", "SCHEME": "mysql",
			"PASS": "p@ss/w#rd?%&=:$+ é", "NAME": "shop/eu", "URL": "mysql://u:p%40@h/d", "EMPTY": "", "DOLLAR": "${HOST}", "LIST": "a:1,b:2",
		},
		file: dotenvFile{values: map[string]dotenvValue{"FILED": {text: "from the file"}, "HOST": {text: "not this"}, "NULL": {null: true}}}, fileName: ".env",
	}
	const escaped = "p%40ss%2Fw%23rd%3F%25%26%3D%3A%24%2B%20%C3%A9"
	for _, c := range []struct{ text, want, problem string }{
		{text: "plain $HOST {x} $", want: "plain $HOST {x} $"},
		{text: "a${HOST}b${FILED}", want: "adb.examplebfrom the file"},
		{text: "$${HOST} costs $$5", want: "${HOST} costs $$5"},
		{text: "${DOLLAR}", want: "${HOST}"},
		{text: "${PASS}", want: "p@ss/w#rd?%&=:$+ é"},
		{text: "${URL}", want: "mysql://u:p%40@h/d"},
		{text: "mysql://${PASS}:${PASS}@${HOST}:${PORT}/${NAME}?a=${PASS}#${PASS}", want: "mysql://" + escaped + ":" + escaped + "@db.example:3306/shop%2Feu?a=" + escaped + "#" + escaped},
		{text: "mysql://u@${HOSTPORT}/x", want: "mysql://u@db.example:3306/x"},
		{text: "postgres://${LIST}/x", want: "postgres://a:1,b:2/x"},
		{text: "${SCHEME}://${V6}/x", want: "mysql://[::1]/x"},
		{text: "redis://[${V6}]:6379", want: "redis://[::1]:6379"},
		{text: "fcgi+unix:${SOCKET}?root=${NAME}", want: "fcgi+unix:%2Frun%2Fdb.sock?root=shop%2Feu"},
		{text: "file:${SOCKET}", want: "file:/run/db.sock"},
		{text: "see ${NAME}, http://x/${NAME}", want: "see shop/eu, http://x/shop/eu"},
		{text: "mysql://${PASS}/x", problem: "variable PASS is not a valid host or port"},
		{text: "mysql://h:${SOCKET}/x", problem: "variable SOCKET is not a valid host or port"},
		{text: "${PASS}://h", problem: "variable PASS is not a valid URL scheme"},
		{text: "${NONE}", problem: "variable NONE is not set in the environment or in .env"},
		{text: "${EMPTY}", problem: "variable EMPTY is empty in the environment; give it a value"},
		{text: "${NULL}", problem: "variable NULL is null in .env; give it a value"},
		{text: "${NONE}${EMPTY}", problem: "variable NONE is not set in the environment or in .env; variable EMPTY is empty in the environment; give it a value"},
		{text: "${HOST", problem: badVariable},
		{text: "${HOST:-x}", problem: badVariable},
		{text: "${}", problem: badVariable},
		{text: "\x00${HOST}", problem: "contains a NUL byte"},
	} {
		got, err := vars.expand(c.text)
		problem := ""
		if err != nil {
			problem = err.Error()
		}
		if got != c.want || problem != c.problem {
			t.Errorf("%s\ngot  %q, %q\nwant %q, %q", c.text, got, problem, c.want, c.problem)
		}
	}
}

const badVariable = "contains an invalid variable reference; write ${NAME} without a default or spaces, or $${ for a literal ${"
