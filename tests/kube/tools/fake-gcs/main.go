// fake-gcs ADDRESS BUCKET CERTIFICATE KEY: fake-gcs-server with one bucket, and the token endpoint that a service
// account's key names.
package main

import (
	"fmt"
	"log"
	"net/http"
	"os"

	"github.com/fsouza/fake-gcs-server/fakestorage"
)

func main() {
	address := os.Args[1]
	server, err := fakestorage.NewServerWithOptions(fakestorage.Options{
		NoListener: true, ExternalURL: "https://" + address, Writer: os.Stderr,
	})
	if err != nil {
		log.Fatal(err)
	}
	server.CreateBucketWithOpts(fakestorage.CreateBucketOpts{Name: os.Args[2]})
	handle := func(response http.ResponseWriter, request *http.Request) {
		switch {
		case request.URL.Path == "/token" && request.FormValue("assertion") != "":
			fmt.Fprint(response, `{"access_token": "demo", "token_type": "Bearer", "expires_in": 3600}`)
		case request.Header.Get("Authorization") != "Bearer demo" && !request.URL.Query().Has("upload_id"):
			http.Error(response, "no token", http.StatusUnauthorized)
		default:
			server.HTTPHandler().ServeHTTP(response, request)
		}
	}
	log.Fatal(http.ListenAndServeTLS(address, os.Args[3], os.Args[4], http.HandlerFunc(handle)))
}
