// Sampleapp stands in for your app while you follow the README. It prints each request that
// it receives, and responds with 200.
package main

import (
	"fmt"
	"log"
	"net/http"
	"time"
)

func main() {
	server := &http.Server{
		Addr:              "127.0.0.1:8000",
		Handler:           http.HandlerFunc(handle),
		ReadHeaderTimeout: time.Minute,
	}
	log.Println("listening on", server.Addr)
	log.Fatal(server.ListenAndServe())
}

func handle(w http.ResponseWriter, r *http.Request) {
	log.Printf("received %s %q", r.Method, r.URL.Path)
	fmt.Fprintln(w, "OK")
}
