// Package laravel6 tests oncegate with a Laravel version that is too old for the agent. Run it with
// "make long SUITE=agent".
package laravel6
