package signing

import (
	"encoding/hex"
	"io"
	"net/url"
	"strconv"
	"strings"
	"time"

	"oncegate/verify"
)

// byText adds the signature over a text, and the time where the scheme has one.
func (s *signing) byText(scheme verify.Scheme) error {
	spec := scheme.Spec
	inHeader := len(spec.Header) > 0
	if !inHeader && !s.marks {
		if scheme.Judges() {
			return ErrCannotSign
		}
		return nil // what stands in the body stands there still
	}
	s.leaveOut(spec.Absent)
	if spec.BodyHash != nil && s.marks {
		if err := s.replace(markBodyHash, bodyHash(spec.BodyHash, s.d.Body)); err != nil {
			return err
		}
	}
	at, err := s.signTime(spec.Time)
	if err != nil {
		return err
	}
	messages, err := scheme.Messages(s.d, at)
	if err != nil {
		return err
	}
	names := s.coveredNames(spec.Headers)
	for _, message := range messages {
		written, err := seal(scheme, message.Naming(names).Write, at, names)
		if err != nil {
			return err
		}
		if spec.Form+spec.Query != "" && strings.Contains(written, "+") {
			written = url.QueryEscape(written)
		}
		if inHeader {
			s.header(headerName(spec), written)
		} else if err := s.replace(markSignature, written); err != nil {
			return err
		}
	}
	return nil
}

func bodyHash(b *verify.BodyHash, body []byte) string {
	h := hashes[b.Hash].New()
	h.Write(body)
	return hex.EncodeToString(h.Sum(nil))
}

// signTime puts the time of signing where it belongs, and returns it.
func (s *signing) signTime(t *verify.Time) (string, error) {
	if t == nil {
		return "", nil
	}
	text := timeText(t.Unit, s.now)
	switch {
	case t.Header != "":
		s.header(t.Header, text)
	case t.JSON+t.Form+t.Query == "": // in the signature
	case !s.marks:
		return "", ErrCannotSign
	default:
		return text, s.replace(markTime, text)
	}
	return text, nil
}

func timeText(unit string, t time.Time) string {
	switch unit {
	case "rfc3339":
		return t.UTC().Format("2006-01-02T15:04:05Z")
	case "ms", "auto":
		return strconv.FormatInt(t.UnixMilli(), 10)
	}
	return strconv.FormatInt(t.Unix(), 10)
}

// headerName is the header that a signature is written to.
func headerName(spec *verify.Spec) string {
	if prefix, wild := strings.CutSuffix(spec.Header[0], "*"); wild {
		return prefix + "1"
	}
	return spec.Header[0]
}

// write makes the text that verify takes a signature and a time out of.
func write(spec *verify.Spec, sig []byte, at string) string {
	items := []string{formatOf(spec)}
	if spec.List != "" {
		items = strings.Split(items[0], spec.List)
	}
	fill := []string{"{time}", at, "{any}", "oncegate"}
	for _, placeholder := range placeholders {
		fill = append(fill, placeholder.name, placeholder.encode(sig))
	}
	for i := range items {
		items[i] = strings.NewReplacer(fill...).Replace(strings.TrimSpace(items[i]))
	}
	return strings.Join(items, spec.List)
}

// Encode writes a signature alone, as the scheme's format does.
func Encode(spec *verify.Spec, sig []byte) string {
	for _, placeholder := range placeholders {
		if strings.Contains(formatOf(spec), placeholder.name) {
			return placeholder.encode(sig)
		}
	}
	return ""
}

func formatOf(spec *verify.Spec) string {
	if spec.Format == "" {
		return "{hex}"
	}
	return spec.Format
}

// A writer writes the text that is signed, with a secret where it is part of it.
type writer func(w io.Writer, secret []byte) error
