// Package page tests the operators' page in Chromium, in front of oncegate's own binary: by
// real clicks and keys, with axe-core for accessibility.
//
//	go test . -run TestNight -screenshots ../../docs/page
//
// takes the pictures of docs/guides/dashboard.md anew.
package page
