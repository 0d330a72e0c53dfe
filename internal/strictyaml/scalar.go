package strictyaml

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"
)

// A Size is a number of bytes, written as in 5MiB, 256KiB, 25MB or 1024. Every int64 is
// decoded as a size, so use int for a count.
type Size = int64

var (
	errDuration = errors.New("must be a duration such as 250ms, 30s, 1h30m or 35d")
	errSize     = errors.New("must be a size such as 256KiB, 5MiB, 25MB or a number of bytes")
)

// maxDays limits durations to about a century, which prevents overflow.
const maxDays = 36500

// ParseDuration parses a non-negative Go duration with an optional leading number of days,
// such as "250ms", "1h30m", "35d" or "1d12h". The error does not quote text.
func ParseDuration(text string) (time.Duration, error) {
	if text == "" || text[0] < '0' || text[0] > '9' {
		return 0, errDuration
	}
	var days int64
	if before, rest, found := strings.Cut(text, "d"); found {
		n, err := strconv.ParseUint(before, 10, 32)
		if err != nil || n > maxDays {
			return 0, errDuration
		}
		startsWithDigit := strings.IndexAny(rest, "0123456789") == 0
		if rest != "" && !startsWithDigit {
			return 0, errDuration
		}
		days, text = int64(n), rest
		if text == "" {
			text = "0"
		}
	}
	rest, err := time.ParseDuration(text)
	if total := time.Duration(days)*24*time.Hour + rest; err == nil && rest <= maxDays*24*time.Hour {
		return total, nil
	}
	return 0, errDuration
}

// FormatDuration formats d in the syntax of [ParseDuration], such as "250ms", "1h30m" or "35d".
func FormatDuration(d time.Duration) string {
	const day = 24 * time.Hour
	if d >= day && d%day == 0 {
		return fmt.Sprintf("%dd", d/day)
	}
	s := d.String()
	if short, ok := strings.CutSuffix(s, "m0s"); ok {
		s = short + "m"
	}
	if short, ok := strings.CutSuffix(s, "h0m"); ok {
		s = short + "h"
	}
	return s
}

// ParseSize reads a size: a whole number, alone or with one of the units B, KB,
// MB, GB (powers of 1000), KiB, MiB, GiB (powers of 1024). The error does not
// quote the text.
func ParseSize(text string) (Size, error) {
	digits := strings.TrimRight(text, "BKMGi")
	n, err := strconv.ParseUint(digits, 10, 63)
	if err != nil {
		return 0, errSize
	}
	var unit uint64
	switch text[len(digits):] {
	case "", "B":
		unit = 1
	case "KB":
		unit = 1e3
	case "MB":
		unit = 1e6
	case "GB":
		unit = 1e9
	case "KiB":
		unit = 1 << 10
	case "MiB":
		unit = 1 << 20
	case "GiB":
		unit = 1 << 30
	default:
		return 0, errSize
	}
	if n > math.MaxInt64/unit {
		return 0, errSize
	}
	return Size(n * unit), nil
}

// scalar decodes one scalar. A string field accepts a number exactly as it is written. It
// rejects unquoted true and false, which are probably a mistake.
func (d *decoder) scalar(n *yaml.Node, v reflect.Value, field string) {
	if n.Kind != yaml.ScalarNode {
		d.errorf(n, field, "must be a single value, but is %s", kindName(n))
		return
	}
	text := n.Value
	if d.Expand != nil && n.ShortTag() == "!!str" {
		expanded, err := d.Expand(text)
		if err != nil {
			d.errorf(n, field, "%s", err)
			return
		}
		text = expanded
	}
	if v.Kind() == reflect.String {
		if n.ShortTag() == "!!bool" {
			d.errorf(n, field, "must be a string, not a boolean; add quotes if you mean the word")
			return
		}
		v.SetString(text)
		return
	}
	if err := setScalar(v, text); err != nil {
		d.errorf(n, field, "%s", err)
	}
}

var (
	errBool   = errors.New("must be true or false")
	errNumber = errors.New("must be a whole number, without separators or leading zeros")
	errRange  = errors.New("is a number out of range")
	errFloat  = errors.New("must be a number")
)

func setScalar(v reflect.Value, text string) error {
	switch v.Type() {
	case durationType:
		duration, err := ParseDuration(text)
		if err == nil {
			v.SetInt(int64(duration))
		}
		return err
	case sizeType:
		size, err := ParseSize(text)
		if err == nil {
			v.SetInt(size)
		}
		return err
	}
	switch v.Kind() {
	case reflect.Bool:
		b, err := strconv.ParseBool(text)
		if err != nil {
			return errBool
		}
		v.SetBool(b)
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32:
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil || strconv.FormatInt(n, 10) != text {
			return errNumber
		}
		if v.OverflowInt(n) {
			return errRange
		}
		v.SetInt(n)
	case reflect.Float32, reflect.Float64:
		f, err := strconv.ParseFloat(text, 64)
		if err != nil || math.IsNaN(f) || math.IsInf(f, 0) {
			return errFloat
		}
		v.SetFloat(f)
	default:
		panic("strictyaml: cannot decode into " + v.Type().String())
	}
	return nil
}
