package config

import (
	"strings"
	"testing"
)

func TestDoubleSubmitIsChecked(t *testing.T) {
	const form, hook = "provider: double-submit, caller: {cookie: sid}, ", "verify: none, key: {json: /id}, "
	for route, want := range map[string]string{
		form + "window: 5s": "Set-Cookie is never stored",
		"provider: double-submit, caller: {cookie: laravel_session}":     "caller: {form: _token}",
		"provider: double-submit":                                        "caller: is missing",
		"provider: double-submit, caller: {cookie: sid, optional: true}": "caller.optional: would make all",
		"provider: double-submit, caller: {cookie: a b}":                 "caller.cookie: is not a valid cookie name",
		form + "window: 0s":                                              "window: must be between",
		form + "retention: 1d":                                           "retention: does not apply to forms",
		form + "success: [5xx]":                                          "success[0]: must be a status",
		form + "success: [-302]":                                         "success: must include at least one status",
		form + "fields: {only: a, except: b}":                            "fields.only: cannot be combined with except",
		hook + "window: 5s":                                              "window: applies only to provider: double-submit",
		hook + "success: [3xx]":                                          "success: must contain only 2xx statuses",
		hook + "fields: {only: a}":                                       "fields: applies only to the default key",
	} {
		var got string
		if c, err := Load(writeConfig(t, "state_dir: /srv\nupstream: http://127.0.0.1:8000\nroutes:\n  pay: {path: /pay, "+route+"}\n")); err != nil {
			got = err.Error()
		} else {
			got = strings.Join(c.Warnings, "\n")
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: want %q in\n%s", route, want, got)
		}
	}
}
