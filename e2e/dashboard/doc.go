// Package dashboard tests the dashboard of the built program in Chromium, using real clicks
// and key presses. It checks accessibility with axe-core. The suite "browsers" repeats the main
// jobs in Firefox and WebKit.
//
// To take new screenshots for docs/images, run:
//
//	go test -tags integration -run 'TestOrdinaryDay|TestIncident|TestOperatorFinishes' . -screenshots DIR
package dashboard
