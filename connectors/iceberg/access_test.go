package iceberg_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/iceberg"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/testrig/s3test"
)

// guard puts a server in front of the catalog that has a warehouse prefix, and vends the credentials of the bucket.
// admit reports whether a request is forwarded; otherwise it responds itself.
func (l *lake) guard(admit func(http.ResponseWriter, *http.Request) bool) {
	target, err := url.Parse(l.URL)
	must(l.t, err)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !admit(w, r) {
			return
		}
		body := row{"overrides": row{"prefix": r.URL.Query().Get("warehouse")}}
		if path, ok := strings.CutPrefix(r.URL.Path, "/v1/main/"); ok {
			r.URL.Path = "/v1/" + path
			r.Header.Del("Accept-Encoding")
			response := httptest.NewRecorder()
			httputil.NewSingleHostReverseProxy(target).ServeHTTP(response, r)
			decoder := json.NewDecoder(response.Body)
			decoder.UseNumber()
			_ = decoder.Decode(&body) // the task reports an incomplete body
			body["storage-credentials"] = []row{
				{"prefix": "s3://" + l.Bucket.Name, "config": row{"s3.secret-access-key": s3test.SecretKey}},
				{"prefix": "s3://", "config": row{"s3.secret-access-key": "wrong"}}}
			w.WriteHeader(response.Code)
		}
		_ = json.NewEncoder(w).Encode(body)
	}))
	l.t.Cleanup(server.Close)
	l.config = with(l.config, "iceberg.catalog.uri="+server.URL, "iceberg.catalog.warehouse=main",
		"iceberg.catalog.s3.secret-access-key=wrong")
}

func TestExpiredTokens(t *testing.T) {
	l := newLake(t, "iceberg.catalog.credential=me:a&b:c")
	var expiry atomic.Int32 // the status for an expired token, which is also the valid token
	l.guard(func(w http.ResponseWriter, r *http.Request) bool {
		switch token := expiry.Load(); {
		case r.URL.Path == "/v1/oauth/tokens" && r.FormValue("client_id")+" "+r.FormValue("client_secret") == "me a&b:c":
			_ = json.NewEncoder(w).Encode(row{"access_token": fmt.Sprint(token), "token_type": "bearer", "expires_in": 3600})
		case r.Header.Get("Authorization") == fmt.Sprint("Bearer ", token):
			return true
		default:
			w.WriteHeader(int(token))
		}
		return false
	})
	d := l.start()
	for id, status := range []int32{401, 419, 401} {
		expiry.Store(status)
		l.ids(0, id)
		d.write()
	}
	l.wantIDs(0, 1, 2)

	l.config = with(l.config, "iceberg.catalog.credential=me:wrong")
	if err := l.start().flush(); advice.Of(err).Cause != advice.Authentication {
		t.Errorf("wrong credentials give %v with %v", err, advice.Of(err))
	}
	problems, err := iceberg.Plugins()[0].NewConnector().(connectors.Validator).Validate(t.Context(), l.config)
	if len(problems) != 1 {
		t.Errorf("the validation gives %v, %v", problems, err)
	}
}

func TestAuthorizationHeaders(t *testing.T) {
	for settings, want := range map[string]string{
		"token=t":                "Bearer t",
		"header.Authorization=h": "h",
		"rest.auth.type=basic rest.auth.basic.username=u rest.auth.basic.password=p": "Basic dTpw",
		"rest.sigv4-enabled=true rest.signing-name=glue rest.signing-region=r rest.access-key-id=a " +
			"rest.secret-access-key=s": "/r/glue/aws4_request",
	} {
		l := proofLake(t, strings.Fields(strings.ReplaceAll(" "+settings, " ", " iceberg.catalog."))...)
		l.guard(func(_ http.ResponseWriter, r *http.Request) bool {
			if got := r.Header.Get("Authorization"); !strings.Contains(got, want) {
				t.Errorf("%s sends %q", settings, got)
			}
			return true
		})
		l.start().write(`{"id":1}`)
		l.wantIDs(1)
	}
}
