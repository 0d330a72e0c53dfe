package proxy

import (
	"bytes"
	"cmp"
	"path"
	"slices"
	"strings"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/engine/problem"
	"oncegate/transport/forward"
	"oncegate/transport/routing"
)

// checkExpected rejects a verified delivery with an unexpected method, URL or Content-Type.
// Signatures rarely cover these, so an attacker could alter them in a copy of a genuine
// delivery. If the app returned a 2xx for the copy without running the event, the genuine
// delivery would be blocked as a duplicate.
func checkExpected(r *config.Route, d *delivery.Delivery) error {
	if !slices.Contains(r.Methods, d.Method) {
		return problem.ErrPageView
	}
	if !r.Expected.URLSigned {
		if err := checkURL(r, d.Target, r.Expected.QueryFields); err != nil {
			return err
		}
	}
	for _, target := range routing.OriginalURLs(d.Header) {
		if target == d.Target || target == d.RawPath() {
			continue
		}
		if err := checkURL(r, target, r.Expected.QueryFields); err != nil {
			return err
		}
	}
	return checkContentType(r, d)
}

// checkURL returns an error unless target is one of the route's URLs. fields names the
// additional query fields that target may have.
func checkURL(r *config.Route, target string, fields []string) error {
	if routing.IgnoredByStripePlugin(target) {
		return problem.ErrIgnoredURL
	}
	for i := range r.Expected.URLs {
		if r.Expected.URLs[i].Accepts(target, fields) {
			return nil
		}
	}
	return &problem.UnexpectedError{
		Part: "URL", Setting: "accept_urls", Value: r.Pattern.SuggestURLForm(target),
		HasQuery: strings.Contains(target, "?"), ChangedFields: r.Pattern.ChangedFields(target),
	}
}

// checkContentType returns an error if d's Content-Type could make the app misread the body.
func checkContentType(r *config.Route, d *delivery.Delivery) error {
	format := delivery.MediaTypeOf(d.Body)
	if format == "" {
		return nil
	}
	header := d.Header.Get("Content-Type")
	mediaType, _, _ := strings.Cut(header, ";")
	mediaType = cmp.Or(strings.TrimSpace(mediaType), config.NoContentType)
	switch {
	case slices.Contains(forward.ConnectionOptions(d.Header), "Content-Type"):
		return problem.ErrHopNamed
	case slices.ContainsFunc(delivery.HeaderLines(d.Header, "Content-Type"), func(line string) bool { return line != header }):
		return problem.ErrContentType
	case matchesAny(mediaType, r.Expected.ContentTypes...):
		return nil
	case !describes(r, mediaType, format):
		return &problem.UnexpectedError{Part: "Content-Type", Setting: "content_types", Value: mediaType}
	case format != delivery.JSON && delivery.MayBeJSON(d.Header, nil), format == delivery.Multipart && !startsWithBoundary(d.Body, header):
		return problem.ErrContentType
	}
	return nil
}

// describes reports whether a media type is a usual one for a format. Case matters for JSON,
// because it does in Laravel.
func describes(r *config.Route, mediaType, format string) bool {
	switch format {
	case delivery.JSON:
		if mediaType == format {
			return true
		}
		// Allow other JSON media types only for senders without a built-in preset. A
		// built-in preset already lists the types that its provider uses.
		unknownSender := r.Preset == nil || r.Preset.File != ""
		return unknownSender && matchesAny(mediaType, "*/json", "application/*+json")
	case delivery.XML:
		return matchesAny(mediaType, "*/xml", "application/*+xml")
	}
	return strings.EqualFold(mediaType, format)
}

func matchesAny(mediaType string, patterns ...string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		matched, err := path.Match(pattern, mediaType)
		return matched && err == nil
	})
}

func startsWithBoundary(body []byte, contentType string) bool {
	first, _, _ := bytes.Cut(bytes.TrimSpace(body), []byte("\n"))
	return string(bytes.TrimSpace(first)) == "--"+delivery.Boundary(contentType)
}
