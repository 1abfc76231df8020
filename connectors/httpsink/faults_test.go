package httpsink

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
)

func TestRetryAfterIsObeyed(t *testing.T) {
	t.Parallel()
	var times []time.Time
	service := serve(t, func(w http.ResponseWriter, r request) int {
		if times = append(times, time.Now()); r.n > 0 {
			return http.StatusOK
		}
		w.Header().Set("Retry-After", "1")
		return http.StatusTooManyRequests
	})
	s := start(t, settings(service.URL, "max.retries", "0"))
	s.mustDeliver(s.strings("a", "b"))
	service.want(t, "a", "b")
	if pause := times[1].Sub(times[0]); pause < time.Second {
		t.Errorf("the request was repeated after %s", pause)
	}
}

func TestRefusalsOfEveryRecordFailTheTask(t *testing.T) {
	for status, c := range map[int]struct {
		text     string
		cause    advice.Cause
		requests int
	}{
		307: {"307 Temporary Redirect with Location /elsewhere", advice.Configuration, 1},
		401: {"401 Unauthorized: no [hidden] [hidden]", advice.Authentication, 2},
		403: {"403 Forbidden", advice.Permission, 2},
		404: {"404 Not Found", advice.NotFound, 2},
	} {
		service := serve(t, func(w http.ResponseWriter, r request) int {
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(status)
			fmt.Fprintln(w, "no", r.Header.Get("Authorization"), r.Header.Get("X-Tenant"))
			return 0
		})
		s := start(t, settings(service.URL, "errors.tolerance", "all", "http.authorization.type", "static",
			"http.headers.authorization", "Bearer s3cret", "http.headers.additional", "X-Tenant: urn:a:12345"))
		err := s.wantFailure(s.strings("a", "b"), connectors.Configuration, c.text)
		if n := len(service.received()); n != c.requests || advice.Of(err).Cause != c.cause {
			t.Errorf("%d: %d requests, cause %s", status, n, advice.Of(err).Cause)
		}
	}
}

func TestOutageMakesNoDeadLetters(t *testing.T) {
	var down atomic.Bool
	down.Store(true)
	service := serve(t, func(_ http.ResponseWriter, r request) int {
		switch {
		case !down.Load():
			return http.StatusOK
		case r.n == 0:
			panic(http.ErrAbortHandler)
		}
		return []int{408, 429, 502, 503, 504}[r.n%5]
	})
	s := start(t, settings(service.URL, "errors.tolerance", "all"))
	if err := s.task.Put(t.Context(), s.strings("a", "b")); err != nil {
		t.Fatal(err)
	}
	for len(service.received()) < 6 {
		time.Sleep(time.Millisecond)
	}
	if offset := s.commit()[partition(0)]; offset != 0 || !strings.Contains(s.tc.Waits(), "responded") {
		t.Errorf("offset %d may be committed; the task waits for %q", offset, s.tc.Waits())
	}
	down.Store(false)
	s.mustDeliver(nil)
	service.want(t, "a", "b")
	if len(s.tc.Errant()) != 0 || s.tc.Waits() != "" {
		t.Errorf("%d records were reported; the task waits for %q", len(s.tc.Errant()), s.tc.Waits())
	}
}

func TestOutageCanFail(t *testing.T) {
	service := serve(t, nil)
	service.Close()
	s := start(t, settings(service.URL, "troupe.outage", "fail"))
	_ = s.wantFailure(s.strings("a"), connectors.Crash, "the request to 127.0.0.1")
	s = start(t, settings(service.URL, "troupe.outage", "fail", "errors.tolerance", "all"))
	if s.mustDeliver(s.strings("a", "b")); !slices.Equal(s.reportedOffsets(), []int64{0, 1}) {
		t.Errorf("the reported offsets are %v", s.reportedOffsets())
	}
}

// TestLostResponse: the repetition has the same records and the same idempotency key. A batch has one partition then.
func TestLostResponse(t *testing.T) {
	service := serve(t, func(_ http.ResponseWriter, r request) int {
		if r.n == 1 {
			panic(http.ErrAbortHandler)
		}
		return http.StatusOK
	})
	s := start(t, settings(service.URL, "troupe.idempotency.header", "idempotency-key", "batching.enabled", "true",
		"batch.max.size", "2", "batch.separator", " ", "batch.suffix", ""))
	var records []data.Record
	for i, value := range strings.Fields("a X b Y c") {
		records = append(records, s.record(int32(i%2), data.Null, data.OfString(value)))
	}
	s.mustDeliver(records)
	var got []string
	for _, r := range service.received() {
		got = append(got, r.Header.Get("Idempotency-Key")+"="+r.body)
	}
	if want := []string{"t-0-0-2=a b", "t-1-0-2=X Y", "t-1-0-2=X Y", "t-0-2-1=c"}; !slices.Equal(got, want) {
		t.Errorf("the requests are %q, want %q", got, want)
	}
}

func TestResponsesThatNeverEnd(t *testing.T) {
	t.Parallel()
	service := serve(t, func(w http.ResponseWriter, r request) int {
		switch r.n {
		case 0: // no response
		case 1: // a status, and then nothing
			_ = http.NewResponseController(w).Flush()
		default:
			for chunk := make([]byte, 4096); r.Context().Err() == nil; {
				_, _ = w.Write(chunk)
			}
		}
		<-r.Context().Done()
		return 0
	})
	s := start(t, settings(service.URL, "http.timeout", "1"))
	s.mustDeliver(s.strings("a", "b"))
	// A busy machine may time out more often.
	if got := service.received(); len(got) < 3 || got[1].body != "a" || got[len(got)-1].body != "b" {
		t.Errorf("the requests are %v", got)
	}
}

func TestServerClosesIdleConnection(t *testing.T) {
	service := serve(t, nil)
	s := start(t, settings(service.URL, "max.retries", "0"))
	for _, value := range []string{"a", "b", "c"} {
		s.mustDeliver(s.strings(value))
		service.CloseClientConnections()
	}
	service.want(t, "a", "b", "c")
}

func TestTokenExpires(t *testing.T) {
	var valid atomic.Int64
	tokens := serve(t, func(w http.ResponseWriter, r request) int {
		if r.n == 1 {
			return http.StatusInternalServerError // is an outage, and no bad record
		}
		valid.Store(int64(r.n))
		fmt.Fprintf(w, `{"access_token":"t%d"}`, r.n)
		return 0
	})
	service := serve(t, func(_ http.ResponseWriter, r request) int {
		if r.Header.Get("Authorization") != "Bearer t"+strconv.FormatInt(valid.Load(), 10) {
			return http.StatusUnauthorized
		}
		return http.StatusOK
	})
	config := settings(service.URL, "max.retries", "0", "errors.tolerance", "all", "http.authorization.type", "oauth2",
		"oauth2.access.token.url", tokens.URL, "oauth2.client.id", "id", "oauth2.client.secret", "s3cret")
	s := start(t, config)
	s.mustDeliver(s.strings("a", "b"))
	valid.Store(-1)
	s.mustDeliver(s.strings("c", "d"))
	service.want(t, "a", "b", "c", "d")
	if n := len(tokens.received()); n != 3 {
		t.Errorf("%d tokens were requested", n)
	}

	config["oauth2.access.token.url"] = serve(t, func(http.ResponseWriter, request) int { return 400 }).URL
	s = start(t, config)
	err := s.wantFailure(s.strings("a"), connectors.Configuration, "oauth2.access.token.url: it responded 400")
	if a := advice.Of(err); a.Cause != advice.Authentication || !strings.Contains(a.Text(), "oauth2.client.secret") {
		t.Errorf("the advice is %v", a)
	}
}

func TestUntrustedCertificate(t *testing.T) {
	service := newService(t, nil)
	service.Config.ErrorLog = log.New(io.Discard, "", 0)
	service.StartTLS()
	s := start(t, settings(service.URL, "errors.tolerance", "all"))
	err := s.wantFailure(s.strings("a"), connectors.Configuration, "certificate")
	if a := advice.Of(err); a.Cause != advice.TLS || !strings.Contains(a.Text(), "http.ssl.truststore.location") {
		t.Errorf("the advice is %v", a)
	}
	s = start(t, settings(service.URL, "http.ssl.trust.all.certs", "true"))
	s.mustDeliver(s.strings("b"))
	service.want(t, "b")
}

func TestBadRecordsInABatch(t *testing.T) {
	respond := func(w http.ResponseWriter, r request) int {
		if strings.Contains(r.body, "bad") {
			http.Error(w, "no such field", http.StatusUnprocessableEntity)
			return 0
		}
		return http.StatusOK
	}
	records := func(s *sink) (records []data.Record, good []string) {
		for i := range 1000 {
			value, special := map[int]data.Value{3: data.OfString("bad"), 500: data.Null, 501: data.OfInt64(1),
				999: data.OfBytes([]byte("bad"))}[i]
			if !special {
				value, good = data.OfString(strconv.Itoa(i)), append(good, strconv.Itoa(i))
			}
			records = append(records, s.record(0, data.Null, value))
		}
		return records, good
	}
	service := serve(t, respond)
	s := start(t, settings(service.URL, "batching.enabled", "true", "errors.tolerance", "all"))
	all, good := records(s)
	s.mustDeliver(all)
	if got := strings.Fields(strings.Join(service.bodies(), "")); !slices.Equal(got, good) {
		t.Errorf("the service accepted %v", got)
	}
	if got := s.reportedOffsets(); !slices.Equal(got, []int64{3, 500, 501, 999}) {
		t.Errorf("the reported offsets are %v", got)
	}

	s = start(t, settings(service.URL, "batching.enabled", "true"))
	_ = s.wantFailure(s.strings("a", "bad"), connectors.Poison, "422 Unprocessable Entity: no such field")
}

func TestOrderWithRequestsInFlight(t *testing.T) {
	const inFlight = 4
	for _, batchSize := range []string{"1", "3"} {
		var mu sync.Mutex
		var active, most int
		concurrent := make(chan struct{})
		service := serve(t, func(_ http.ResponseWriter, r request) int {
			mu.Lock()
			active++
			if most = max(most, active); r.n == 1 {
				close(concurrent)
			}
			mu.Unlock()
			<-concurrent
			time.Sleep(time.Duration(r.n*7%3) * time.Millisecond)
			mu.Lock()
			defer mu.Unlock()
			if active--; r.n%25 == 9 {
				return http.StatusServiceUnavailable
			}
			return http.StatusOK
		})
		s := start(t, settings(service.URL, "troupe.requests.in.flight", strconv.Itoa(inFlight),
			"batching.enabled", "true", "batch.max.size", batchSize))
		keys := []data.Value{data.Null, data.OfString("a"), data.OfBytes([]byte("b")), data.OfInt64(1),
			data.OfMap(data.NewStringMap("id", data.OfInt64(1))), data.OfString("c"), data.OfString("d")}
		var records []data.Record
		for i := range 200 {
			key := i / 2 % len(keys)
			records = append(records, s.record(0, keys[key], data.OfString(fmt.Sprintf("%d:%03d", key, i))))
		}
		s.mustDeliver(records)
		got, last := strings.Fields(strings.Join(service.bodies(), "")), map[byte]string{}
		for _, value := range got {
			if value <= last[value[0]] {
				t.Errorf("%s was accepted after %s", value, last[value[0]])
			}
			last[value[0]] = value
		}
		if len(got) != len(records) || most > inFlight {
			t.Errorf("%d records were accepted, with up to %d requests in flight", len(got), most)
		}
	}
}

func TestUnsupportedMediaTypeNamesTheSetting(t *testing.T) {
	const setting = "http.headers.content.type"
	service := serve(t, func(http.ResponseWriter, request) int { return http.StatusUnsupportedMediaType })
	for _, tt := range []struct {
		body   string
		extra  []string
		action advice.Action
	}{
		{`{"a":1}`, nil, advice.ActionSet},
		{"text", nil, advice.ActionEdit},
		{`{"a":1}`, []string{setting, "application/json"}, advice.ActionEdit},
	} {
		s := start(t, settings(service.URL, tt.extra...))
		cures := advice.Of(s.wantFailure(s.strings(tt.body), connectors.Poison, "415")).Cures
		if len(cures) != 1 || cures[0].Action != tt.action || !strings.Contains(cures[0].Text, setting) {
			t.Errorf("%s with %q has the cures %+v", tt.body, tt.extra, cures)
		}
	}
}
