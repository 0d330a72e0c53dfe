// Package money parses the amounts in event tags and sums them exactly, per currency.
package money

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"oncegate/telemetry/outcome"
)

// An Amount is an amount of money in one currency.
type Amount struct {
	Currency    [3]byte // the ISO 4217 code, or zero if unknown
	Thousandths int64   // in thousandths of the major unit
}

// Of parses the currency tag and the amount or amount_minor tag. It returns false if the
// amount is not a plain decimal number or the currency is not three letters. The currency
// may be missing. Of does not allocate.
func Of(tags []string) (a Amount, ok bool) {
	text, minor := outcome.Tag(tags, outcome.TagAmount), false
	if text == "" {
		text, minor = outcome.Tag(tags, outcome.TagAmountMinor), true
	}
	if a.Thousandths, ok = parse(text); !ok || minor && a.Thousandths%1000 != 0 {
		return Amount{}, false
	}
	code := outcome.Tag(tags, outcome.TagCurrency)
	for i := range len(code) {
		upper := code[i] &^ 0x20
		if len(code) != len(a.Currency) || upper < 'A' || upper > 'Z' {
			return Amount{}, false
		}
		a.Currency[i] = upper
	}
	if minor {
		for range decimals(string(a.Currency[:])) {
			a.Thousandths /= 10
		}
	}
	return a, true
}

// parse parses a decimal number with at most 15 integer digits and 3 decimals.
func parse(text string) (thousandths int64, ok bool) {
	text, negative := strings.CutPrefix(text, "-")
	whole, fraction, _ := strings.Cut(text, ".")
	fraction = strings.TrimRight(fraction, "0")
	if whole == "" || len(whole) > 15 || len(fraction) > 3 {
		return 0, false
	}
	for _, digits := range [...]string{whole, fraction, "000"[len(fraction):]} {
		for _, digit := range digits {
			if digit < '0' || digit > '9' {
				return 0, false
			}
			thousandths = 10*thousandths + int64(digit-'0')
		}
	}
	if negative {
		thousandths = -thousandths
	}
	return thousandths, true
}

// decimals returns a currency's number of decimal places according to ISO 4217.
func decimals(code string) int {
	switch code {
	case "BIF", "CLP", "DJF", "GNF", "ISK", "JPY", "KMF", "KRW", "PYG", "RWF", "UGX", "VND", "VUV", "XAF", "XOF", "XPF":
		return 0
	case "BHD", "IQD", "JOD", "KWD", "LYD", "OMR", "TND":
		return 3
	}
	return 2
}

// Code returns the currency code, or "" if it is unknown.
func (a Amount) Code() string { return strings.TrimRight(string(a.Currency[:]), "\x00") }

// String returns the amount as in "1,019.99 EUR".
func (a Amount) String() string { return format(a.Code(), a.Thousandths) }

func format(code string, thousandths int64) string {
	sign := ""
	if thousandths < 0 {
		sign, thousandths = "-", -thousandths
	}
	fraction, least := fmt.Sprintf("%03d", thousandths%1000), decimals(code)
	fraction = fraction[:least] + strings.TrimRight(fraction[least:], "0")
	return strings.TrimSpace(sign + strings.TrimSuffix(Grouped(thousandths/1000)+"."+fraction, ".") + " " + code)
}

// Grouped formats a non-negative number with thousands separators.
func Grouped(n int64) string {
	if n < 1000 {
		return strconv.FormatInt(n, 10)
	}
	return fmt.Sprintf("%s,%03d", Grouped(n/1000), n%1000)
}

// Sums maps currency codes to totals in thousandths. The zero value is ready to use.
type Sums map[string]int64

// MaxCurrencies limits the size of Sums, because senders control the currency codes.
const MaxCurrencies = 200

// Add adds thousandths of a currency.
func (s *Sums) Add(code string, thousandths int64) {
	if *s == nil {
		*s = Sums{}
	}
	if sum, known := (*s)[code]; known || len(*s) < MaxCurrencies {
		(*s)[code] = Plus(sum, thousandths)
	}
}

// Merge adds other sums.
func (s *Sums) Merge(other Sums) {
	for code, thousandths := range other {
		s.Add(code, thousandths)
	}
}

// Plus returns a+b, clamped to half the range of int64 so that further additions cannot
// overflow.
func Plus(a, b int64) int64 { return max(-math.MaxInt64/2, min(a+b, math.MaxInt64/2)) }

// String formats the sums like "19.99 EUR + 500 JPY". It returns "" if there are none.
func (s Sums) String() string {
	var parts []string
	for _, code := range slices.Sorted(maps.Keys(s)) {
		parts = append(parts, format(code, s[code]))
	}
	return strings.Join(parts, " + ")
}
