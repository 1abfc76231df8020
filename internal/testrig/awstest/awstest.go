// Package awstest stands in for AWS Secrets Manager and STS on a loopback port.
package awstest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// The access keys that the server accepts. It checks the key of a signature, not the signature itself.
const (
	StaticKey = "AKIDTEST"
	RoleKey   = "ASIAROLE"
	WebKey    = "ASIAWEB"
)

// Server is the stand-in. Its methods are safe for concurrent use.
type Server struct {
	URL string

	mu       sync.Mutex          // guards the fields below
	versions map[string][]string // by secret, oldest first; their IDs are v1, v2 and so on
	status   int
	code     string
	requests []Request
}

// Request is a request that the server has received.
type Request struct {
	Action, AccessKey string
	Form              url.Values // of an STS request
}

// Start starts a server, and points the AWS SDK of this process and its children at it: static keys, no shared files,
// and no metadata service. The test must not be parallel.
func Start(t *testing.T) *Server {
	s := &Server{versions: make(map[string][]string)}
	server := httptest.NewServer(http.HandlerFunc(s.serve))
	t.Cleanup(server.Close)
	s.URL = server.URL
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	missing := filepath.Join(t.TempDir(), "missing")
	// The STS clients of the SDK's credential chain ignore AWS_ENDPOINT_URL. The proxy catches a request to any
	// endpoint that is not overridden here.
	for name, value := range map[string]string{"AWS_EC2_METADATA_DISABLED": "true", "AWS_ENDPOINT_URL": s.URL,
		"AWS_ENDPOINT_URL_STS": s.URL, "HTTPS_PROXY": s.URL, "NO_PROXY": "localhost",
		"AWS_ACCESS_KEY_ID": StaticKey, "AWS_SECRET_ACCESS_KEY": "test", "AWS_REGION": "eu-west-1",
		"AWS_CONFIG_FILE": missing, "AWS_SHARED_CREDENTIALS_FILE": missing, "AWS_MAX_ATTEMPTS": "1"} {
		t.Setenv(name, value)
	}
	return s
}

// Put adds a version of a secret.
func (s *Server) Put(name, value string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.versions[name] = append(s.versions[name], value)
}

// Fail makes every request fail with this status and error code. Status 0 ends that.
func (s *Server) Fail(status int, code string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.status, s.code = status, code
}

// Requests returns the requests so far.
func (s *Server) Requests() []Request {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.requests)
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, key, _ := strings.Cut(r.Header.Get("Authorization"), "Credential=")
	key, _, _ = strings.Cut(key, "/")
	action := cmp.Or(r.Header.Get("X-Amz-Target"), r.PostFormValue("Action"))
	s.requests = append(s.requests, Request{action, key, r.PostForm})
	switch {
	case s.status != 0:
		fail(w, s.status, s.code)
	case action == "AssumeRoleWithWebIdentity":
		grant(w, action, WebKey)
	case key != StaticKey && key != RoleKey && key != WebKey:
		fail(w, http.StatusBadRequest, "UnrecognizedClientException")
	case action == "AssumeRole":
		grant(w, action, RoleKey)
	case action == "secretsmanager.GetSecretValue":
		s.getSecretValue(w, r)
	default:
		fail(w, http.StatusBadRequest, "UnknownOperationException")
	}
}

func (s *Server) getSecretValue(w http.ResponseWriter, r *http.Request) {
	var in struct{ SecretID, VersionID, VersionStage string }
	if json.NewDecoder(r.Body).Decode(&in) != nil {
		fail(w, http.StatusBadRequest, "SerializationException")
		return
	}
	versions := s.versions[in.SecretID]
	stages := map[int]string{len(versions) - 1: "AWSCURRENT", len(versions) - 2: "AWSPREVIOUS"}
	for i, value := range versions {
		id := fmt.Sprint("v", i+1)
		if in.VersionID == id || in.VersionID == "" && stages[i] == cmp.Or(in.VersionStage, "AWSCURRENT") {
			respond(w, http.StatusOK, map[string]string{"Name": in.SecretID, "VersionId": id, "SecretString": value})
			return
		}
	}
	fail(w, http.StatusBadRequest, "ResourceNotFoundException")
}

func fail(w http.ResponseWriter, status int, code string) {
	respond(w, status, map[string]string{"__type": code, "message": "refused by the stand-in"})
}

func respond(w http.ResponseWriter, status int, body map[string]string) {
	w.Header().Set("Content-Type", "application/x-amz-json-1.1")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // the client may have given up
}

func grant(w http.ResponseWriter, action, key string) {
	w.Header().Set("Content-Type", "text/xml")
	fmt.Fprintf(w, "<%[1]sResponse><%[1]sResult><Credentials><AccessKeyId>%s</AccessKeyId>"+
		"<SecretAccessKey>test</SecretAccessKey><SessionToken>session</SessionToken><Expiration>%s</Expiration>"+
		"</Credentials></%[1]sResult></%[1]sResponse>", action, key, time.Now().Add(time.Hour).UTC().Format(time.RFC3339))
}
