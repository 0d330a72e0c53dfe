package verify

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Limits on a token in the body. Such a token contains the whole event.
const (
	maxTokenBytes  = 256 << 10
	maxTokenHeader = 16 << 10
	tokenCopies    = 8 // copies made during decoding and verification
)

// text returns the raw token from the request.
func (j *jwtScheme) text(r *request) (string, error) {
	s := &scope{r: r}
	if j.location.kind == "header" {
		return j.location.one(s)
	}
	text, err := nonEmpty(s.json(j.location.arg))
	switch {
	case errors.Is(err, errAbsent):
		return "", &Error{Kind: Missing, Location: j.location.String()}
	case err != nil:
		return "", err
	case len(text) > maxTokenBytes || strings.IndexByte(text, '.') > maxTokenHeader:
		return "", &Error{Kind: Malformed, Location: j.location.String(), Detail: "the token exceeds 256 KiB, or its header exceeds 16 KiB"}
	}
	return text, r.reserve(j.location.String(), tokenCopies*len(text))
}

// A payloadRule is one entry of Claims.Payload.
type payloadRule struct {
	path   string
	values []string
}

func compilePayload(rules, params map[string]string) (all []payloadRule, err error) {
	for _, path := range slices.Sorted(maps.Keys(rules)) {
		text := expandParams(rules[path], params)
		switch {
		case !strings.HasPrefix(path, "/"):
			return nil, fmt.Errorf("payload: %q does not begin with a slash", path)
		case strings.TrimSpace(text) == "" || strings.Contains(text, "{param:"):
			return nil, fmt.Errorf("payload: %s: a parameter is not set", path)
		}
		all = append(all, payloadRule{path, strings.Fields(text)})
	}
	return all, nil
}

func (p payloadRule) matches(payload map[string]any) bool {
	objects, name := ClaimParents(payload, p.path)
	for _, object := range objects {
		if text, _ := object[name].(string); !slices.Contains(p.values, text) {
			return false
		}
	}
	return len(objects) > 0 || strings.HasSuffix(p.path, "?")
}

// ClaimParents looks up a path such as /data/bundleId in a JWT's payload. It returns the
// path's last name ("bundleId") and the objects at the rest of the path that have a member
// with that name. There can be several, because a "*" in the path matches any member.
func ClaimParents(payload map[string]any, path string) (objects []map[string]any, name string) {
	steps := strings.Split(strings.TrimSuffix(strings.TrimPrefix(path, "/"), "?"), "/")
	objects, name = []map[string]any{payload}, steps[len(steps)-1]
	for _, step := range steps[:len(steps)-1] {
		var inner []map[string]any
		for _, object := range objects {
			for member, value := range object {
				selected := step == "*" || step == member
				if next, ok := value.(map[string]any); ok && selected {
					inner = append(inner, next)
				}
			}
		}
		objects = inner
	}
	return slices.DeleteFunc(objects, func(object map[string]any) bool { return object[name] == nil }), name
}
