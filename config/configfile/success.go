package configfile

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"oncegate/config"
	"oncegate/provider"
	"oncegate/transport/routing"
)

var redirectStatuses = []int{
	http.StatusMovedPermanently, http.StatusFound, http.StatusSeeOther, http.StatusTemporaryRedirect, http.StatusPermanentRedirect,
}

// compileSuccess compiles a route's success setting.
func (l *loader) compileSuccess(field string, success []string, r *config.Route) {
	if success == nil {
		success = inheritedSuccess(r.Preset)
	}
	if success == nil && r.UsesKeys() && r.Pattern.IsStripePlugin() {
		success = []string{"200"} // the plugin responds with 204 when it rejects a signature
	}
	if success == nil {
		return
	}
	var accepted config.StatusSet
	for i, text := range success {
		code, body, _ := strings.Cut(text, " ")
		low, high, add, _ := statusRange(code)
		switch {
		case strings.HasPrefix(text, "3"):
			r.SuccessRedirects = append(r.SuccessRedirects, l.redirect(item(field, i), text))
		case len(strings.TrimPrefix(code, "-")) != 3 || low < 200 || high > 299:
			l.errorf(item(field, i), "must be 2xx or a status from 200 to 299, with a minus sign to exclude it, such as [2xx, -202]")
		case hasBody(text):
			r.SuccessBodies = append(r.SuccessBodies, config.NewSuccessBody(low, high, body))
		case text != code:
			l.errorf(item(field, i), `must be a status, or a status without a minus sign and a body, such as "200 OK*"`)
		default:
			for status := low; status <= high; status++ {
				accepted[status] = add
			}
		}
	}
	switch redirects := len(r.SuccessRedirects); {
	case r.ChecksBody():
		l.acceptAnyBody(field, &accepted, r)
		return // any other 2xx counts like a 500, so none is declined
	case redirects > 0 && redirects == len(success):
		return // every 2xx remains a success
	case redirects == 0 && accepted == (config.StatusSet{}) && !l.hasError(field):
		l.errorf(field, "must include at least one status")
	}
	for status := 200; status < 300; status++ {
		r.Declined[status] = !accepted[status]
	}
}

// inheritedSuccess returns the 2xx entries of a preset's success if any has a body, and otherwise nil.
// Statuses alone are not inherited, because they show only when the provider stops retrying. p may be nil.
func inheritedSuccess(p *provider.Preset) []string {
	if !slices.ContainsFunc(value(p).Success, hasBody) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(p.Success), func(entry string) bool { return !strings.HasPrefix(entry, "2") })
}

// acceptAnyBody adds the statuses that are listed without a body to r.SuccessBodies.
func (l *loader) acceptAnyBody(field string, statuses *config.StatusSet, r *config.Route) {
	for _, b := range r.SuccessBodies {
		if !slices.Contains(statuses[b.Low:b.High+1], false) {
			l.errorf(field, "lists %d both with and without a body, so any body would be a success; remove one of the entries", b.Low)
		}
	}
	for status, listed := range statuses {
		if listed {
			r.SuccessBodies = append(r.SuccessBodies, config.NewSuccessBody(status, status, "*"))
		}
	}
}

// redirect compiles an entry of success such as "302 /thanks".
func (l *loader) redirect(field, text string) config.Redirect {
	code, target, _ := strings.Cut(text, " ")
	status, _ := strconv.Atoi(code)
	path, _, hasQuery := strings.Cut(target, "?")
	everyPage := strings.HasSuffix(path, "*") && strings.Count(strings.TrimPrefix(path, "/index.php"), "/") < 2
	switch {
	case !slices.Contains(redirectStatuses, status), !strings.HasPrefix(path, "/"), strings.ContainsAny(target, " #"):
		l.errorf(field, `must name a redirect's status and its target's path, such as "302 /thanks", so that a redirect to a login page never counts`)
	case everyPage:
		l.errorf(field, `could match a login page; name a folder before the *, as in "302 /thanks/*"`)
	}
	// On a script or the home page, any query may select another page, such as the login.
	selectsByQuery := path == "/" || strings.HasSuffix(path, ".php")
	return config.Redirect{Status: status, Target: routing.ParseURLForm(target), AnyQuery: hasQuery || !selectsByQuery}
}

// hasBody reports whether an entry of success has a body, as "200 OK*" does.
func hasBody(entry string) bool {
	_, body, _ := strings.Cut(entry, " ")
	return strings.HasPrefix(entry, "2") && strings.TrimSpace(body) != ""
}
