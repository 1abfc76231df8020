package restapi

import (
	"bufio"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// connectTo serves h as the listeners do, and returns a client's connection whose deadlines are in virtual time.
func connectTo(t *testing.T, h http.Handler) net.Conn {
	srv := (&Server{opts: Options{Log: slog.New(slog.DiscardHandler)}}).httpServer(h)
	l := make(pipes)
	go func() { _ = srv.Serve(l) }()
	client, server := net.Pipe()
	l <- server
	t.Cleanup(func() {
		client.Close()
		srv.Close()
		time.Sleep(time.Minute) // the goroutines of the connection end
	})
	return client
}

func TestSlowBodies(t *testing.T) {
	const (
		create = "POST /connectors HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n"
		body   = `{"name":"a","config":{}}`
	)
	sized := func(n int) string { return fmt.Sprintf("%sContent-Length: %d\r\n\r\n", create, n) }
	for name, c := range map[string]struct {
		head, body string // the body is sent byte by byte
		pause      time.Duration
		status     int
		after      time.Duration
	}{
		"never arrives": {sized(100), "", 0, 408, 30 * time.Second},
		"stops":         {sized(100), "{", 20 * time.Second, 408, 50 * time.Second},
		"chunks stop":   {create + "Transfer-Encoding: chunked\r\n\r\n1\r\n{\r\n", "", 0, 408, 30 * time.Second},
		"is not read":   {"PUT /none HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\n", "", 0, 404, 30 * time.Second},
		"progresses":    {sized(len(body)), body, 20 * time.Second, 201, 8 * time.Minute},
		"trickles":      {sized(100), strings.Repeat(" ", 21), 28 * time.Second, 408, 10 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				client, begun := connectTo(t, handlerOf(Options{})), time.Now()
				fmt.Fprint(client, c.head)
				for _, b := range c.body {
					time.Sleep(c.pause)
					fmt.Fprint(client, string(b))
				}
				resp, err := http.ReadResponse(bufio.NewReader(client), nil)
				if err != nil {
					t.Fatal(err)
				}
				text, _ := io.ReadAll(resp.Body)
				took := time.Since(begun).Round(time.Second)
				if resp.StatusCode != c.status || took != c.after || resp.Close != (c.status != 201) {
					t.Errorf("%d %s after %v, closed: %t", resp.StatusCode, text, took, resp.Close)
				}
			})
		})
	}
}

// Event streams and replays outlast every deadline for requests.
func TestLongResponsesAreNotCut(t *testing.T) {
	for _, request := range []string{
		"GET /events HTTP/1.1\r\nHost: x\r\n\r\n",
		"POST /replay HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n{}",
	} {
		synctest.Test(t, func(t *testing.T) {
			client := connectTo(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				_, _ = io.ReadAll(r.Body)
				_, _ = r.Body.Read(make([]byte, 1)) // decoders read again after the end
				time.Sleep(time.Hour)
				fmt.Fprint(w, r.Context().Err())
			}))
			fmt.Fprint(client, request)
			resp, err := http.ReadResponse(bufio.NewReader(client), nil)
			if err != nil {
				t.Fatal(err)
			}
			if text, _ := io.ReadAll(resp.Body); string(text) != "<nil>" {
				t.Errorf("%.12s: the context ended with %s", request, text)
			}
		})
	}
}
