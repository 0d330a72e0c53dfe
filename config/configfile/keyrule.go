package configfile

import (
	"errors"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"oncegate/config"
	"oncegate/keyextract"
	"oncegate/provider"
)

// compileRules compiles the route's key, tags and handshakes into r. The compiled key can
// have extra selectors: the caller setting or the path below a prefix, and a hash of the body
// for on_mismatch: run.
func (l *loader) compileRules(field string, spec routeSpec, preset *provider.Preset, r *config.Route) {
	rules := keyextract.Spec{Key: spec.Key, Each: value(spec.Each), SecondaryKey: spec.SecondaryKey, Tags: map[string]keyextract.Selector{}}
	if preset != nil {
		if spec.Key == nil {
			rules.Key = preset.Key
			rules.Each = or(spec.Each, preset.Each)
		} else if spec.Each == nil && preset.Each != "" && slices.ContainsFunc(spec.Key, pointsIntoBody) {
			l.warn(field+".key", `is read from the top of the body, but %s sends batches, so a key inside each event will not be found; set each: %q, or each: "" to treat the whole delivery as one event`, r.Provider, preset.Each)
		}
		rules.Single = preset.Single && rules.Each == preset.Each
		if spec.SecondaryKey == nil {
			rules.SecondaryKey = preset.SecondaryKey
		}
		maps.Copy(rules.Tags, preset.Tags)
	}
	maps.Copy(rules.Tags, spec.Tags)
	r.WrittenRules = rules
	shift := 0
	switch {
	case spec.Caller != nil:
		rules.Key = append([]keyextract.Selector{digested(*spec.Caller)}, rules.Key...)
		shift = 1
	case preset != nil && preset.CallerRequired:
		l.errorf(field+".caller", "is missing; clients choose their own keys, so select a value that identifies "+
			"the client, such as caller: {header: Authorization}")
	case keyedBySubpath(spec, preset):
		subpath := keyextract.Selector{Path: "(?i)" + regexp.QuoteMeta(r.Path) + "/?(.*?)/?$", Optional: true}
		rules.Key = append([]keyextract.Selector{digested(subpath)}, rules.Key...)
	}
	if r.OnMismatch == config.MismatchRun {
		rules.Key = append(rules.Key[:len(rules.Key):len(rules.Key)], keyextract.Selector{Digest: "body"})
	}
	if !r.UsesKeys() {
		rules = keyextract.Spec{Tags: rules.Tags}
	}
	r.KeyedBy = keyextract.Spec{Key: rules.Key, Each: rules.Each}
	switch {
	case l.hasError(field + ".provider"):
	case len(r.WrittenRules.Key) == 0 && r.UsesKeys() && r.Claims():
		l.errorf(field+".key", "is missing; select the event's ID, such as key: {json: /id}, or use mode: observe")
	case len(rules.Key) > 0 || len(rules.Tags) > 0 || !r.UsesKeys():
		var err error
		r.Rules, err = keyextract.Compile(rules)
		l.ruleErrors(field, err, shift)
		l.compileBatch(field, spec, rules, r)
	}
	r.HasSecondaryKey = len(rules.SecondaryKey) > 0
	l.compileHandshakes(field, r)
}

// checkDigestHasBody rejects a key that is only a digest of the body if events arrive by GET.
// Treating an empty body as a missing key instead would let anyone keep an observed route from
// becoming ready to enforce.
func (l *loader) checkDigestHasBody(field string, spec routeSpec, r *config.Route) {
	if !r.UsesKeys() || !slices.Contains(r.Methods, "GET") {
		return
	}
	getsHandshake := slices.ContainsFunc(r.Handshakes, func(h config.Handshake) bool { return slices.Equal(h.Methods, []string{"GET"}) })
	postsEvents := r.RequiresSignature() && slices.Contains(r.Methods, "POST")
	choseBoth := spec.Methods != nil && (spec.Key != nil || spec.SecondaryKey != nil)
	if getsHandshake && postsEvents && !choseBoth {
		return // GET is listed only to verify the handshake, as for x-twitter
	}
	check := func(setting string, key []keyextract.Selector) {
		if isOnlyDigest(key) {
			l.errorf(field+setting, "would be the same for every GET, which has no body; select a value from the URL, such as {query: signature}, "+
				"or, if a GET only checks the URL, remove it from methods and set also_page: true")
		}
	}
	check(".key", r.WrittenRules.Key)
	check(".secondary_key", r.WrittenRules.SecondaryKey)
}

// isOnlyDigest reports whether the key of a request without a body consists of the body's digest
// and fixed values.
func isOnlyDigest(key []keyextract.Selector) bool {
	found := false
	for _, s := range key {
		if s.Optional && readsOnlyBodyFields(s) {
			continue
		}
		// "first" skips the fields of a body that is missing.
		if rest := slices.DeleteFunc(slices.Clone(s.First), isBodyField); len(rest) > 0 {
			s = rest[0]
		}
		switch {
		case s.Digest == "body" && s.When == nil:
			found = true
		case s.Const == "" && !s.Method:
			return false
		}
	}
	return found
}

func isBodyField(s keyextract.Selector) bool { return s.JSON != "" || s.Form != "" || s.XML != "" }

// readsOnlyBodyFields reports whether s, or each of its alternatives, selects a field of the body.
func readsOnlyBodyFields(s keyextract.Selector) bool {
	if len(s.First) == 0 {
		return isBodyField(s)
	}
	return !slices.ContainsFunc(s.First, func(other keyextract.Selector) bool { return !isBodyField(other) })
}

// keyedBySubpath reports whether each path below a route's prefix gets its own claims. An
// unsigned path in the key lets a captured delivery run again, so this is the default only for
// a preset whose key can already be forged.
func keyedBySubpath(spec routeSpec, preset *provider.Preset) bool {
	if spec.PathPrefix == nil || spec.ScopeShared || spec.Key != nil || spec.SecondaryKey != nil || preset == nil {
		return false
	}
	// Without a required value, the path alone could become an event's key.
	required := slices.ContainsFunc(preset.Key, func(s keyextract.Selector) bool { return !s.Optional && s.Const == "" })
	return required && !preset.KeySigned && preset.SecondaryKey == nil
}

func pointsIntoBody(s keyextract.Selector) bool {
	return s.JSON != "" || s.XML != "" || slices.ContainsFunc(s.First, pointsIntoBody)
}

// digested returns a copy of s that hashes its value, which may be a credential that must
// not be stored.
func digested(s keyextract.Selector) keyextract.Selector {
	first := make([]keyextract.Selector, len(s.First))
	for i := range s.First {
		first[i] = digested(s.First[i])
	}
	if len(first) > 0 {
		s.First = first
	} else if s.As == "" {
		s.As = "sha256"
	}
	return s
}

// digestedHeaders returns the names of the headers that selectors read with "as: sha256".
// Such headers are assumed to contain credentials, and are redacted from stored requests.
func digestedHeaders(selectors []keyextract.Selector) (names []string) {
	for i := range selectors {
		s := &selectors[i]
		names = append(names, digestedHeaders(s.First)...)
		if s.Header != "" && s.As == "sha256" {
			names = append(names, s.Header)
		}
	}
	return names
}

// ruleErrors records the errors from keyextract.Compile under field. shift is 1 if the
// route's caller setting was inserted as the key's first selector, and 0 otherwise. With
// shift 1, an error in key[0] is reported for caller, one in key[1] for key[0], and so on.
func (l *loader) ruleErrors(field string, err error, shift int) {
	var errs keyextract.SpecErrors
	if err != nil && !errors.As(err, &errs) {
		l.errorf(field+".key", "%s", err)
	}
	for _, e := range errs {
		at := e.Field
		if rest, ok := strings.CutPrefix(at, "key["); ok && shift > 0 {
			index, after, _ := strings.Cut(rest, "]")
			if n, err := strconv.Atoi(index); err == nil && n > 0 {
				at = item("key", n-shift) + after
			} else {
				at = "caller" + after
			}
		}
		l.errorf(field+"."+at, "%s", e.Msg)
	}
}

// compileHandshakes compiles the handshakes of the route's preset.
func (l *loader) compileHandshakes(field string, r *config.Route) {
	for _, h := range value(r.Preset).Handshakes {
		match, err := keyextract.CompileCondition(h.When)
		if err != nil {
			l.errorf(field+".provider", "handshake %s: %s", h.Name, err)
		}
		methods := h.Methods
		if len(methods) == 0 {
			methods = r.Methods
		}
		fields := slices.Concat(h.QueryFields, queryFieldsIn(h.When))
		r.Handshakes = append(r.Handshakes, config.Handshake{Name: h.Name, Methods: methods, Unsigned: h.Unsigned, When: match, QueryFields: fields})
	}
}

// compileBatch sets the route's batch handling.
func (l *loader) compileBatch(field string, spec routeSpec, rules keyextract.Spec, r *config.Route) {
	r.Batches = rules.Each != ""
	if r.Rules == nil {
		return
	}
	err := r.Rules.CanSplit()
	if value(spec.Batch) == "split" {
		if err != nil {
			l.errorf(field+".batch", "cannot be split: %s", err)
			return
		}
		r.Batch = config.BatchSplit
		return
	}
	// If the route replaces the preset's verification, the app may check a signature that
	// oncegate does not know.
	preset := value(r.Preset)
	followsPreset := spec.Batch == nil && spec.Verify.Kind == 0 && rules.Each == preset.Each
	if followsPreset && preset.SplitBatches && err == nil {
		r.Batch = config.BatchSplitIfValid
	}
}

// checkBatch rejects the settings that do not work with batches.
func (l *loader) checkBatch(field string, r *config.Route) {
	if !r.Batches {
		return
	}
	if r.HasSecondaryKey {
		l.errorf(field+".secondary_key", "cannot be combined with each, because a batch contains several events")
	}
	if r.OnMismatch == config.MismatchReject || r.OnMismatch == config.MismatchRun {
		l.errorf(field+".on_mismatch", "%s cannot be combined with each, because a provider may resend the same event in "+
			"a different batch; set on_mismatch: replay on this route", r.OnMismatch)
	}
}

// objectIDName matches field names that usually identify an object, such as an order, rather
// than an event.
var objectIDName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?i)(?:^|[^a-z])(?:account|booking|cart|charge|contact|customer|invoice|issue|item|member|object|order|payment|product|refund|reference|resource|shipment|sku|subscription|ticket|transaction|user)[_.-]?(?:id|no|nr|num|number|ref|uuid|guid|reference)?$`)
})

// hasUserKey reports whether the user wrote the key rule, on the route or in a provider
// file.
func hasUserKey(r *config.Route) bool { return r.CustomKey || r.Preset.File != "" }

// checkCustomKey warns if a user's key appears to identify an object instead of an event.
func (l *loader) checkCustomKey(field string, r *config.Route) {
	if !hasUserKey(r) || r.OnMismatch == config.MismatchRun || len(r.WrittenRules.Key) != 1 {
		return
	}
	s := r.WrittenRules.Key[0]
	name := s.Header + s.Query + s.Form + s.XML + s.JSON
	name = strings.TrimSuffix(strings.TrimSuffix(name, "/id"), "/ID")
	if objectIDName().MatchString(name[strings.LastIndexByte(name, '/')+1:]) {
		l.warn(field+".key", "looks like the ID of an object, not of an event, so only the first event for each object would reach "+
			"the app; use the event's own ID, or add the event's type and time, such as key: [{json: /order_id}, {json: /type}, {json: /created}]")
	}
}

// checkCaller rejects the rules with which different requests of one client could be duplicates, or
// a client could receive another's response.
func (l *loader) checkCaller(field string, spec routeSpec, r *config.Route) {
	if spec.Caller == nil || !r.UsesKeys() {
		return
	}
	optional := func(s keyextract.Selector) bool { return s.Optional }
	identifies := func(s keyextract.Selector) bool { return !s.Optional && s.Const == "" && s.Path == "" && !s.Method }
	if key := r.WrittenRules.Key; slices.ContainsFunc(key, optional) && !slices.ContainsFunc(key, identifies) {
		l.errorf(field+".key", "needs an ID that is not optional, because a client's requests without one would all be duplicates; "+
			"to let those requests through, set on_missing_key: forward")
	}
	if len(spec.SecondaryKey) > 0 && !r.PayloadSigned {
		l.errorf(field+".secondary_key", "cannot be combined with caller unless the body is signed, because one client could receive another's response")
	}
}

// arrayIndex matches an array index in a JSON pointer.
var arrayIndex = regexp.MustCompile(`/[0-9]+(?:/|$)`)

// checkOneItem warns if the key reads a single array item, because the other items may also
// be events.
func (l *loader) checkOneItem(field string, r *config.Route) {
	if !hasUserKey(r) || r.Batches {
		return
	}
	for i, s := range r.WrittenRules.Key {
		for _, one := range append([]keyextract.Selector{s}, s.First...) {
			if at := arrayIndex.FindStringIndex(one.JSON); at != nil {
				each := one.JSON[:at[0]]
				if one.Form != "" {
					each = strings.TrimSuffix("form:"+one.Form+":"+each, ":")
				}
				if each == "" {
					each = `"#"`
				}
				l.warn(item(field+".key", i), "reads only one item of an array; if every item is an event, the others are lost whenever that "+
					"one is a duplicate; set each: %s and make the key relative to an item", each)
				return
			}
		}
	}
}

// setMismatch completes on_mismatch, the policy for a delivery that has a known event key but
// a different payload. Unless the setting was given, the first case that applies decides:
//   - Batches: replay, because the provider may resend an event in a different batch.
//   - The route has its own key rule and the provider changes the body on retries: replay.
//   - The payload is signed and the route has its own key rule: reject. The rule may select
//     an order ID by mistake, and replaying would silently drop the order's later events.
//   - The payload is signed but the key is not: reject, because the key may be forged.
//   - Otherwise: replay.
func setMismatch(r *config.Route, spec routeSpec) {
	given := r.PolicyGiven["on_mismatch"]
	r.CustomKey = r.Preset == nil || spec.Key != nil || spec.Each != nil
	trustedKey := r.KeySigned && !r.CustomKey
	switch {
	case given:
	case r.Batches:
		r.OnMismatch = config.MismatchReplay
	case r.CustomKey && r.Sample.Retry != "":
		r.OnMismatch = config.MismatchReplay
	case r.PayloadSigned && !trustedKey:
		r.OnMismatch = config.MismatchReject
	default:
		r.OnMismatch = config.MismatchReplay
	}
	// If only a checksum is signed, a different payload may be a forgery, so it is always reported.
	r.PayloadsVary = (given || trustedKey) && !r.SignsChecksum
	if r.OnMismatch == config.MismatchReject && r.PayloadSigned {
		r.RejectUnfinishedMismatch = given || !r.KeySigned
	}
}
