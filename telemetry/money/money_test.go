package money

import (
	"strings"
	"testing"
)

func TestOf(t *testing.T) {
	for tags, want := range map[string]string{
		"amount=19.99 currency=eur": "19.99 EUR", "amount_minor=101999 currency=USD": "1,019.99 USD", "amount=7": "7.00",
		"amount_minor=500 currency=jpy": "500 JPY", "amount_minor=1250 currency=KWD": "1.250 KWD", "amount=-0.5000 currency=EUR": "-0.50 EUR",
		"amount=1e3": "", "amount=1,5": "", "amount=0.0001": "", "amount_minor=1.5": "", "amount=9999999999999999": "",
		"amount=1 currency=USDT": "", "amount=1 currency=<b>": "", "amounts=1": "", "amount=-": "",
	} {
		if a, ok := Of(strings.Fields(tags)); ok != (want != "") || ok && a.String() != want {
			t.Errorf("%s: %v, %v; want %q", tags, a, ok, want)
		}
	}
}

// A formatted amount parses to the same value, and sums never overflow.
func FuzzOf(f *testing.F) {
	f.Add("999999999999999.999", "eur")
	f.Add("-0.01", "JPY")
	f.Fuzz(func(t *testing.T, amount, currency string) {
		a, ok := Of([]string{"amount=" + amount, "currency=" + currency})
		if !ok {
			return
		}
		number, code, _ := strings.Cut(strings.ReplaceAll(a.String(), ",", ""), " ")
		if again, _ := Of([]string{"amount=" + number, "currency=" + code}); again != a {
			t.Errorf("%v parsed back as %v", a, again)
		}
		var sums Sums
		for range 10 {
			sums.Add(code, a.Thousandths)
		}
		if sums[code] < 0 != (a.Thousandths < 0) {
			t.Errorf("10 × %v overflowed to %v", a, sums)
		}
	})
}
