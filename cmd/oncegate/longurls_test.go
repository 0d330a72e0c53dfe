//go:build integration

package main

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"oncegate/internal/testenv"
)

// longLength leaves room for the rest of a request line. By default, nginx and Apache accept 8 KB.
const longLength = 7900

// fill repeats text until it is nearly longLength bytes long.
func fill(text string) string { return strings.Repeat(text, longLength/len(text)) }

// withField adds a query field with the given value to the end of target.
func withField(target, value string) string {
	if strings.Contains(target, "?") {
		return target + "&a=" + value
	}
	return target + "?a=" + value
}

var routeWord = regexp.MustCompile(`[\w-]+`)

// longRequestLines returns requests that repeat the words and separators of the webhook's URLs.
// Some still name the handler. The others almost do, which makes an expression work hardest.
func (w sweptWebhook) longRequestLines() (lines []string) {
	separators := []string{"", "/", ";"}
	if *wholeSweep {
		separators = append(separators, strings.Fields(`= & ? + , . ;/ \ %2F %20 %C3%A9 .php/`)...)
	}
	runs := []string{"%" + fill("25")}
	for _, word := range routeWord.FindAllString(strings.Join(w.urls, " "), -1) {
		for _, separator := range separators {
			runs = append(runs, fill(word+separator), fill("="+word+separator), word+fill(cmp.Or(separator, "a")))
		}
	}
	var targets []string
	for _, run := range runs {
		targets = append(targets, "/"+run+"yk", "/?a="+run+"yk")
		for _, target := range w.urls {
			path, query, _ := strings.Cut(target, "?")
			targets = append(targets, path+"?a="+run+"&"+query)
			if *wholeSweep {
				targets = append(targets, withField(target, run), "/"+run+target, path+"/"+run+"?"+query)
			}
		}
	}
	slices.Sort(targets)
	for i, target := range slices.Compact(targets) {
		lines = append(lines, requestLine(sweepMethods[i%len(sweepMethods)], target))
	}
	return lines
}

// longPages returns honest URLs of several kilobytes. They mention all but the last segment of the route's path.
func (w sweptWebhook) longPages() []string {
	path, _, _ := strings.Cut(cmp.Or(strings.TrimSuffix(w.prefix, "/"), w.urls[0]), "?")
	section := path[:strings.LastIndex(path, "/")]
	page := "https://shop.example" + section + "/settings"

	compressed := make([]byte, 4500)
	_, _ = rand.NewChaCha8([32]byte{}).Read(compressed) // it never fails
	saml := url.Values{"SAMLRequest": {base64.StdEncoding.EncodeToString(compressed)}, "RelayState": {page}}

	redirect := page
	for range 12 {
		redirect = "https://id.example/oauth/authorize?" + url.Values{
			"client_id": {"shop"}, "scope": {"openid profile"}, "origin": {page}, "redirect_uri": {redirect},
		}.Encode()
	}

	table := url.Values{"draw": {"3"}, "start": {"0"}, "length": {"50"}, "search[value]": {page}}
	for i := range 25 {
		column := "columns[" + strconv.Itoa(i) + "]"
		table.Set(column+"[data]", "order"+strings.ReplaceAll(section, "/", ".")+".id")
		table.Set(column+"[searchable]", "true")
		table.Set(column+"[search][value]", "")
		table.Set(column+"[search][regex]", "false")
	}

	const phrase = "оплата заказа, 支払い "
	return []string{
		"/saml/login?" + saml.Encode(),
		"/login?next=" + url.QueryEscape(redirect),
		section + "/orders?" + table.Encode(),
		"/search?q=" + url.QueryEscape(section+"/") + fill(url.QueryEscape(phrase)),
		section + "/" + url.PathEscape(strings.Repeat(phrase, 6)) + "/reviews",
	}
}

// Each of these has the regular expression of a directive in its first group.
var expressionDirectives = []*regexp.Regexp{
	regexp.MustCompile(`(?:if \(\$\w+|location) ~\*? ("[^"]*"|\S+)`),
	regexp.MustCompile(`"~\*?([^"]*)"`), // an entry of a map
	regexp.MustCompile(`(?:RewriteCond \S+|RewriteRule|edit\* \S+) ("[^"]*"|\S+)`),
}

// ownLimits matches the start of an expression that bounds its own work.
var ownLimits = regexp.MustCompile(`^\(\*LIMIT_MATCH=500000\)\(\*LIMIT_RECURSION=10000\)\(\*NO_AUTO_POSSESS\)\(\?s\)\^`)

// stepCounter makes PCRE count every step of an expression, from all starting positions together.
// It allows about 25 steps for each byte of a long URL, and little recursion.
const stepCounter = `(*LIMIT_MATCH=200000)(*LIMIT_RECURSION=100)(*NO_AUTO_POSSESS)(*NO_START_OPT)(?s)^.*?(?:%s)`

// checkSteps checks that each expression in the site's rules either has limits of its own, or needs
// few steps for each of the request lines. It uses nginx, which responds with 500 at a limit.
func checkSteps(s *cdnSite, lines []string) {
	if s.rules == "" {
		return // Caddy's and Traefik's expressions are RE2, which takes linear time
	}
	var expressions []string
	for _, directive := range expressionDirectives {
		for _, found := range directive.FindAllStringSubmatch(s.rules, -1) {
			expressions = append(expressions, strings.Trim(found[1], `"`))
		}
	}
	if expressions == nil {
		s.t.Fatalf("found no expression in %s", s.rules)
	}
	expressions = slices.DeleteFunc(expressions, ownLimits.MatchString)

	var rules strings.Builder
	for i, expression := range expressions {
		fmt.Fprintf(&rules, "set $expression %d;\n", i)
		for _, subject := range []string{"$request", "$request_uri", "$uri", "$args"} {
			fmt.Fprintf(&rules, `if (%s ~* "`+stepCounter+`") {}`+"\n", subject, expression)
		}
	}
	nginx := testenv.Nginx(s.t, func(listen, _ string) string {
		return "server { listen " + listen + "; merge_slashes off; add_header Ran $expression always;\n" + rules.String() + "return 204; }"
	})
	client := rawClient{address: nginx.Addr}
	defer client.close()
	for _, line := range lines {
		got, err := client.send(line)
		s.must(err)
		if got.status == http.StatusInternalServerError {
			i, err := strconv.Atoi(got.handler)
			s.must(err)
			s.t.Fatalf("%s takes too many steps, or too much stack, for %.100q", expressions[i], line)
		}
	}
}
