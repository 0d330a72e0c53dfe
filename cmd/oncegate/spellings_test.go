//go:build integration

package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// specialBytes has the bytes that mean something to a parser of URLs, and one of each other kind.
const specialBytes = "\x00\t\n !#%&+-./:;<=?@A[\\]_|\x7f\xa0"

// sequences are texts that make a parser drop or reinterpret what is next to them.
var sequences = strings.Fields(`%00 %00x #x %23x ?x %3Fx ;x %0Ax <b> %3Cb%3E [] [x] %2541 %252F %C2%A0
	/./ /../ /x/.. /x/../ /%2e/ /x/%2e%2e/ %2F%2E%2E /..;/ %0A/../x %00/../x #/../x </../x /index.php`)

// rawAndEncoded returns each byte of s, and its percent-encoding.
func rawAndEncoded(s string) (texts []string) {
	for i := range len(s) {
		texts = append(texts, s[i:i+1], fmt.Sprintf("%%%02X", s[i]))
	}
	return texts
}

func allBytes() string {
	all := make([]byte, 256)
	for i := range all {
		all[i] = byte(i)
	}
	return string(all)
}

func delimiterPairs() (pairs []string) {
	delimiters := strings.Fields(`/ \ . ; ? # & = %00 %0A %2F`)
	for _, first := range delimiters {
		for _, second := range delimiters {
			pairs = append(pairs, first+second)
		}
	}
	return pairs
}

var urlWord = regexp.MustCompile(`[%[:alnum:]]+`)

// editPoints returns the offset of each edge of a word in target. It adds an offset inside the last
// word of the path, of a field's name and of its value.
func editPoints(target string) []int {
	points := []int{0, 1}
	for _, word := range urlWord.FindAllStringIndex(target, -1) {
		start, end := word[0], word[1]
		points = append(points, start, end)
		if end == len(target) || target[end] == '?' || target[end] == '=' {
			points = append(points, (start+end)/2)
		}
	}
	return points
}

// spellings returns the raw targets that result from inserting or substituting one of the texts at
// one point of target. It adds changes of case and encoding, and absolute forms.
func spellings(target string, texts []string) []string {
	var all []string
	for _, at := range editPoints(target) {
		next := min(at+1, len(target))
		before, char, after := target[:at], target[at:next], target[next:]
		sameChar := []string{strings.ToUpper(char), fmt.Sprintf("%%%x", char), fmt.Sprintf("%%25%x", char), ""}
		for _, text := range slices.Concat(texts, sameChar) {
			all = append(all, before+text+char+after, before+text+after)
		}
	}
	for _, origin := range strings.Fields(`http://shop.example HTTPS://shop.example:443 http://x@shop.example
		http://shop.example? http://shop.example# http:// http: x: x://shop.example //shop.example`) {
		all = append(all, origin+target, origin+target[1:], origin+target+"#x")
	}
	// A raw line feed would end the request line.
	all = slices.DeleteFunc(all, func(s string) bool { return strings.Contains(s, "\n") })
	slices.Sort(all)
	return slices.Compact(all)
}
