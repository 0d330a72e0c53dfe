package configfile

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// A dotenvCase is a .env file with its values, or with "error: n" if line n is invalid. The
// environment contains EXT=outside.
type dotenvCase struct{ name, text, want string }

// dotenvCases returns the cases that TestDotenvCasesMatchLaravel also runs on Laravel.
func dotenvCases() []dotenvCase {
	return []dotenvCase{
		{"plain", "A=1\nB=two", `A="1" B="two"`},
		{"line ends", "A=1\r\nB=2\rC=3\n", `A="1" B="2" C="3"`},
		{"byte order mark", "\ufeffA=1", `A="1"`},
		{"surrounding whitespace", "  A  =  1  \n\tB\t=\t2\t", `A="1" B="2"`},
		{"comments", "# A=1\n   # B=2\nC=3 # not this\nD=4#nor this\nE=#nothing", `C="3" D="4" E=""`},
		{"export", "export AB=1\nexport\tBC=2\nexport  CD = 3", `AB="1" BC="2" CD="3"`},
		{"export alone is a name", "export =1", `export="1"`},
		{"quoted names", "'A'=1\n\"B\"=2", `A="1" B="2"`},
		{"names with dots and digits", "a.b=1\n1A=2", `1A="2" a.b="1"`},
		{"bad name", "A=1\nB-C=2", `error: 2`},
		{"no name", "=1", `error: 1`},
		{"name without an equals sign unsets the variable", "A=1\nA", ``},
		{"the last wins", "A=1\nA=2", `A="2"`},
		{"empty", "A=\nB=\"\"\nC=''\nD=empty\nE=(empty)", `A="" B="" C="" D="" E=""`},
		{"null", "A=null\nB=(null)\nC=NULL\nD=\"null\"\nE=nullable", `A=null B=null C=null D=null E="nullable"`},
		{"booleans", "A=true\nB=(false)", `A="true" B="false"`},
		{"single quotes are literal", `A='a # b \n ${B} "c"'`, `A="a # b \\n ${B} \"c\""`},
		{"double quotes", `A="a # b 'c'"`, `A="a # b 'c'"`},
		{"escapes in double quotes", `A="\"\\\$\n\t\r\v\f"`, `A="\"\\$\n\t\r\v\f"`},
		{"invalid escape", `A="\a"`, `error: 1`},
		{"no escapes without quotes", `A=a\nb\\c`, `A="a\\nb\\\\c"`},
		{"quotes within a bare value", `A=it's"so"`, `A="it's\"so\""`},
		{"two words need quotes", "\n\nA=two words", `error: 3`},
		{"text after the quotes", `A="a"b`, `error: 1`},
		{"comment after the quotes", `A="a" # b`, `A="a"`},
		{"comment right after the quotes", `A='a'#b`, `A="a"`},
		{"a quote that is not closed", `A='a`, `error: 1`},
		{"several lines", "A=\"one\ntwo # no comment\nthree\"\nB=2", `A="one\ntwo # no comment\nthree" B="2"`},
		{"several lines with an escaped quote", "A=\"one\\\"\ntwo\"\nB=2", `A="one\"\ntwo" B="2"`},
		{"nested", "A=1\nB=${A}\nC=\"x${A}y${B}\"\nD=$A", `A="1" B="1" C="x1y1" D="$A"`},
		{"reference to a later variable", "B=${A}\nA=1", `A="1" B="${A}"`},
		{"nested, escaped", "A=1\nB=\"\\${A}\"\nC='${A}'", `A="1" B="${A}" C="${A}"`},
		{"reference to the environment", "B=${EXT}\nEXT=other", `B="outside"`},
		{"reference inside a variable name", "N=X\nA_X=deep\nB=${A_${N}}", `A_X="deep" B="deep" N="X"`},
		{"references are expanded only once", "A='${B}'\nB=1\nC=${A}", `A="${B}" B="1" C="${B}"`},
		{"env() strips remaining quotes", `A='"a"'`, `A="a"`},
		{"password", `A="p@ss/w#rd?%&=:$"`, `A="p@ss/w#rd?%&=:$"`},
		{"equals signs in the value", "A=b=c==", `A="b=c=="`},
		{"not ASCII", "A=Grüße\nB=\"日本 語\"", `A="Grüße" B="日本 語"`},
		{"Latin-1", "# caf\xe9\nA=Gr\xfc\xdfe", `A="Gr??e"`},
		{"padding in quotes", "A=\"YQ==\"\nB=2", `A="YQ==" B="2"`},
		{"JSON", `A={"a":{"b":1}}`, `A="{\"a\":{\"b\":1}}"`},
		{"quotes on their own lines", "A=\"\nx\n\"\nB=2", `A="\nx\n" B="2"`},
		{"several lines in comments", "# A=\"one\n# two\"\nB=2", `B="2"`},
		{"error after several lines", "A=\"one\r\ntwo\"\r\nB\r\nC=x y", `error: 4`},
		{"reference to a reserved word", "A=null\nB=${A}\nC=x${A}", `A=null B=null C="xnull"`},
		{"references have no defaults", "A=${EXT:-x}", `A="${EXT:-x}"`},
	}
}

// dotenvDisputedCases returns the cases that some version of Laravel rejects, or reads only
// in part.
func dotenvDisputedCases() []dotenvCase {
	return []dotenvCase{
		{"export with a one-letter name", "export A=1", `A="1"`},
		{"name that is not ASCII", "É=1", `É="1"`},
		{"indented name without an equals sign", "A=1\n A", ``},
		{"unclosed double quote consumes the rest of the file", "A=1\nB=\"two\nC=3", `A="1"`},
		{"a comment that opens a quote", "# B=\"two\nA=1\nC=\"3\"", `A="1" C="3"`},
		{"only the first of several lines is a comment", "# A=\"--BEGIN\nab+/\n--END\"\nB=2", `B="2"`},
		{"equals sign and quote within a value", "A='x=\"y'\nB=2", `A="x=\"y" B="2"`},
		{"several lines that end with an equals sign", "A=\"x\ny=\"\nB=2", `A="x\ny=" B="2"`},
		{"several lines after a space", "A= \"x\ny\"", `A="x\ny"`},
	}
}

// formatDotenv lists values by name. It omits EXT, which the environment overrides.
func formatDotenv(values map[string]dotenvValue) string {
	var list []string
	for _, name := range slices.Sorted(maps.Keys(values)) {
		switch {
		case name == "EXT":
		case values[name].null:
			list = append(list, name+"=null")
		default:
			list = append(list, fmt.Sprintf("%s=%q", name, values[name].text))
		}
	}
	return strings.Join(list, " ")
}

func TestDotenv(t *testing.T) {
	for _, c := range slices.Concat(dotenvCases(), dotenvDisputedCases()) {
		t.Run(c.name, func(t *testing.T) {
			file, err := parseDotenv([]byte(c.text), map[string]string{"EXT": "outside"})
			got := formatDotenv(file.values)
			if problem, ok := errors.AsType[dotenvError](err); ok {
				got = fmt.Sprintf("error: %d", problem.line)
			} else if err != nil {
				t.Fatal(err)
			}
			if got != c.want {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
		})
	}
}

func TestDotenvNamesMissingVariablesWithoutValues(t *testing.T) {
	for text, want := range map[string]string{
		"A=${UNSET}":             "UNSET",
		"B=${UNSET}\nA=x${B}":    "UNSET",
		"B=secret\nA=${KEY${B}}": "a nested variable",
		`A="\${UNSET}"`:          "",
	} {
		file, err := parseDotenv([]byte(text), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := file.values["A"].missing; got != want {
			t.Errorf("%q: got the missing variable %q, want %q", text, got, want)
		}
	}
}

func TestDotenvValuesOmitsUnusableOnes(t *testing.T) {
	got, err := DotenvValues([]byte("A=1\nB=null\nC=${UNSET}"))
	if err != nil {
		t.Fatal(err)
	}
	if want := map[string]string{"A": "1"}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestDotenvLimitsSize(t *testing.T) {
	if _, err := parseDotenv([]byte(strings.Repeat("#", maxDotenv+1)), nil); err == nil {
		t.Error("got no error for a file that is too large")
	}
}

// parseDotenv must never panic or quote the file in an error.
func FuzzDotenv(f *testing.F) {
	for _, c := range slices.Concat(dotenvCases(), dotenvDisputedCases()) {
		f.Add(c.text)
	}
	f.Add("A=CANARY7 CANARY7\n-CANARY7=1")
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := parseDotenv([]byte(text), nil); err != nil && strings.Contains(err.Error(), "CANARY7") {
			t.Fatalf("the error quotes the file: %v", err)
		}
	})
}

func TestDotenvLimitsExpansion(t *testing.T) {
	_, err := parseDotenv([]byte("A=x\n"+strings.Repeat("A=${A}${A}\n", 22)), nil)
	if err == nil || !strings.Contains(err.Error(), "line 21: variables expand to more") {
		t.Errorf("got error %v, want the expansion limit to be reached on line 21", err)
	}
}
