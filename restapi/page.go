package restapi

import (
	"cmp"
	"crypto/sha256"
	"embed"
	"fmt"
	"net/http"
	"path"
	"strings"
)

//go:embed web/*.html web/*.js web/*.svg web/*/*.js web/*/*.css web/vendor/*.woff2 web/vendor/*.LICENSE
var web embed.FS

const pagePolicy = "default-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// pageContentType returns the content type of a file of the web UI. Package mime would consult the machine's tables.
func pageContentType(name string) string {
	switch path.Ext(name) {
	case ".html":
		return "text/html; charset=utf-8"
	case ".js":
		return "text/javascript; charset=utf-8"
	case ".css":
		return "text/css; charset=utf-8"
	case ".svg":
		return "image/svg+xml; charset=utf-8"
	case ".woff2":
		return "font/woff2"
	}
	return "text/plain; charset=utf-8"
}

// page serves GET /ui/ and the files of the web UI.
func (a *api) page(w http.ResponseWriter, r *request) {
	if !a.hasPage {
		writeError(w, http.StatusNotFound, "This worker does not serve the web UI: set rest.ui.enable=true in its properties")
		return
	}
	if r.vars["file"] == "" && !strings.HasSuffix(r.URL.Path, "/") {
		redirectToPage(w)
		return
	}
	name := cmp.Or(r.vars["file"], "index.html")
	if folder := r.vars["folder"]; folder != "" {
		name = folder + "/" + name
	}
	body, err := web.ReadFile("web/" + name)
	if err != nil {
		frameworkError(w, http.StatusNotFound)
		return
	}
	tag := fmt.Sprintf(`"%.8x"`, sha256.Sum256(body))
	h := w.Header()
	h.Set("Content-Type", pageContentType(name))
	h.Set("Content-Security-Policy", pagePolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-cache")
	h.Set("ETag", tag)
	if strings.Contains(r.Header.Get("If-None-Match"), tag) {
		w.WriteHeader(http.StatusNotModified)
		return
	}
	_, _ = w.Write(body)
}

// redirectToPage leads from / or /ui to /ui/. The location is relative, because a proxy may add a prefix.
func redirectToPage(w http.ResponseWriter) {
	w.Header().Set("Location", "ui/")
	w.WriteHeader(http.StatusFound)
}

// orPage redirects a browser to the web UI, and leaves the requests of all other clients to next.
func (a *api) orPage(next handler) handler {
	return func(w http.ResponseWriter, r *request) {
		// Accept alone does not identify a browser: Java's HttpURLConnection asks for text/html by default.
		// Sec-Fetch-Mode would, but browsers send it only to localhost and over HTTPS.
		navigates := r.Header.Get("Upgrade-Insecure-Requests") == "1" &&
			strings.Contains(r.Header.Get("Accept"), "text/html")
		if a.hasPage && navigates {
			redirectToPage(w)
			return
		}
		next(w, r)
	}
}
