package configfile

import (
	"reflect"
	"regexp"
	"slices"
	"strings"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/keyextract"
	"oncegate/transport/routing"
	"oncegate/verify"
)

var mediaTypePattern = regexp.MustCompile(`^[\w.+*-]+/[\w.+*-]+$`)

// compileExpected sets r.Expected. r.PayloadSigned must have been computed before the call.
func (l *loader) compileExpected(field string, spec routeSpec, schemes []verify.Spec, r *config.Route) {
	preset, e := value(r.Preset), &r.Expected
	e.URLs = l.urlForms(field+".accept_urls", spec.AcceptURLs, r)
	e.AcceptURLs = spec.AcceptURLs
	e.URLSigned = keySigned(schemes, keyextract.Spec{Key: []keyextract.Selector{{Query: routing.AnyField}}})
	e.AuthFields = queryFieldsIn(schemes)
	e.QueryFields = slices.Concat(e.AuthFields, preset.QueryFields,
		queryFieldsIn([]any{r.WrittenRules, preset.Lock, spec.Caller, spec.lock.rules}))
	if preset.Retries.Never && spec.AcceptURLs == nil {
		// Rejecting a URL such as /hook?shop=1 would lose the event.
		e.QueryFields = append(e.QueryFields, routing.AnyField)
	}

	for i, text := range spec.ContentTypes {
		if text != config.NoContentType && !mediaTypePattern.MatchString(text) {
			l.errorf(item(field+".content_types", i), "must be a media type without parameters, such as text/plain, or none")
		}
	}
	e.ContentTypes = slices.Concat(spec.ContentTypes, preset.ContentTypes)
	sample := r.Sample.Delivery("")
	if t := delivery.PHPMediaType(sample.Header.Get("Content-Type")); len(sample.Body) > 0 && t != delivery.MediaTypeOf(sample.Body) {
		e.ContentTypes = append(e.ContentTypes, t)
	}

	checksRemotely := func(s verify.Spec) bool { return s.HTTP != "" }
	if !r.PayloadSigned && !slices.ContainsFunc(schemes, checksRemotely) && !slices.ContainsFunc(schemes, maySignPayload) {
		// Nothing authenticates the body, so an attacker who captured a delivery could
		// simply replace it. Restricting query fields and content types would not help, so
		// allow them all.
		e.QueryFields = append(e.QueryFields, routing.AnyField)
		e.ContentTypes = []string{"*/*", config.NoContentType}
	}
}

// maySignPayload reports whether at least one of the alternative schemes in s.Any signs the
// body.
func maySignPayload(s verify.Spec) bool { return payloadSigned(s.Any) }

func (l *loader) urlForms(field string, texts []string, r *config.Route) []routing.URLForm {
	forms := []routing.URLForm{r.Pattern.URLForm()}
	if texts == nil {
		return append(forms, r.Pattern.EquivalentURLForms()...)
	}
	for i, text := range texts {
		switch {
		case !strings.HasPrefix(text, "/"):
			l.errorf(item(field, i), "must be a path with an optional query, such as /stripe/webhook?shop=*")
		case !r.Pattern.Matches(strings.ReplaceAll(text, "*", "x")):
			l.warn(item(field, i), "does not match the route, so requests for it are not protected; give it its own route, "+
				"unless a gateway rewrites it to the route's path")
		}
		forms = append(forms, routing.ParseURLForm(text))
	}
	return forms
}

// queryPlaceholder matches a setting's reference to a query parameter, written as
// "{query:id}" or "query:id", and captures the parameter's name.
var queryPlaceholder = regexp.MustCompile(`(?:^|\{)query(?:_lower)?:([^}]+)`)

// queryFieldsIn returns the sorted names of the query parameters that are mentioned anywhere
// in settings. It walks the value by reflection, and looks for struct fields named Query and
// for strings such as "{query:id}".
func queryFieldsIn(settings any) (names []string) {
	var visit func(reflect.Value)
	visit = func(v reflect.Value) {
		switch v.Kind() {
		case reflect.Pointer, reflect.Interface:
			visit(v.Elem())
		case reflect.Slice, reflect.Map:
			for key, element := range v.Seq2() {
				visit(key)
				visit(element)
			}
		case reflect.Struct:
			for i := range v.NumField() {
				if f := v.Type().Field(i); f.Name == "Query" && !v.Field(i).IsZero() {
					names = append(names, v.Field(i).String())
				} else if f.IsExported() {
					visit(v.Field(i))
				}
			}
		case reflect.String:
			for _, match := range queryPlaceholder.FindAllStringSubmatch(v.String(), -1) {
				names = append(names, match[1])
			}
		default:
		}
	}
	visit(reflect.ValueOf(settings))
	slices.Sort(names)
	return slices.Compact(names)
}

// alsoPage reports whether the route's path also serves a web page to visitors. It does if
// the route sets also_page, or if the pages setting lists the same path and the route has no
// match conditions.
func (l *loader) alsoPage(spec routeSpec) bool {
	for _, page := range l.top.Pages {
		if spec.Path != nil && spec.Match == nil && value(page.Path) == *spec.Path {
			return true
		}
	}
	return spec.AlsoPage
}
