// Sampleapp stands in for your app while you follow the README. It prints each request that
// it receives, and responds with 200.
package main

import (
	"fmt"
	"net/http"
	"os"
	"time"
)

func main() {
	server := &http.Server{
		Addr:              "127.0.0.1:8000",
		Handler:           http.HandlerFunc(handle),
		ReadHeaderTimeout: time.Minute,
	}
	fmt.Println("listening on", server.Addr)
	fmt.Fprintln(os.Stderr, server.ListenAndServe())
	os.Exit(1)
}

func handle(w http.ResponseWriter, r *http.Request) {
	fmt.Printf("received %s %q\n", r.Method, r.URL.Path)
	fmt.Fprintln(w, "OK")
}
