package api

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"io"
	"net/http"

	"oncegate/admin"
)

// readBody decodes the request's JSON body into the value that into points to. If into is nil, the
// request must have no body. readBody rejects whatever decoding would ignore, because a decision
// without one of its options could send a request that the operator meant to hold back.
func readBody(r *http.Request, into any) error {
	body, err := io.ReadAll(io.LimitReader(r.Body, maxBody+1))
	switch {
	case err != nil:
		return invalid("the body", "did not arrive completely")
	case len(body) > maxBody:
		return invalid("the body", "must not exceed 1 MiB")
	case into == nil && len(body) > 0:
		return invalid("the body", "must be empty; put the parameters in the URL")
	case into == nil:
		return nil
	}
	return decode(body, into)
}

// readRetry decodes a body that consists of a decision and any number of further events.
func readRetry(r *http.Request, d *admin.Decision) error {
	values := jsontext.NewDecoder(r.Body, jsontext.AllowDuplicateNames(true)) // decode names that error
	for first := true; ; first = false {
		value, err := values.ReadValue()
		switch {
		case errors.Is(err, io.EOF) && !first:
			return nil
		case err != nil:
			return invalid("the body", "must be one JSON object as described in /v1/openapi.json, which further events may follow")
		case first:
			err = decode(value, d)
		default:
			d.Events = append(d.Events, admin.Ref{})
			err = decode(value, &d.Events[len(d.Events)-1])
		}
		if err != nil {
			return err
		}
	}
}

func decode(body []byte, into any) error {
	err := json.Unmarshal(body, into, json.RejectUnknownMembers(true), json.MatchCaseInsensitiveNames(true))
	switch {
	case errors.Is(err, json.ErrUnknownName):
		return invalid("the body", "contains an unknown field; see /v1/openapi.json")
	case errors.Is(err, jsontext.ErrDuplicateName):
		return invalid("the body", "must contain each field only once")
	case err != nil:
		return invalid("the body", "must be one JSON object as described in /v1/openapi.json; each event needs its scope, digest and version")
	}
	if at, found := findNull(body); found {
		return invalid("the body"+string(at), "must not be null; give it a value, or leave it out")
	}
	return nil
}

// findNull returns the place of the first null in valid JSON. Tools such as jq write a null where
// they find no value.
func findNull(body []byte) (at jsontext.Pointer, found bool) {
	decoder := jsontext.NewDecoder(bytes.NewReader(body))
	for {
		token, err := decoder.ReadToken()
		if err != nil { // the end
			return "", false
		}
		if token.Kind() == 'n' {
			return decoder.StackPointer(), true
		}
	}
}
