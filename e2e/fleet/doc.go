// Package fleet tests many replicas on one store: what they cost while they are idle, and what
// happens when the store fails over or is emptied. docs/guides/scaling.md has the figures that the
// tests log.
//
// Run it with "make long SUITE=fleet".
package fleet
