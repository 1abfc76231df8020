package sso

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// maxCookieBytes is a little less than browsers store for a name and its value.
const maxCookieBytes = 3800

// cookies reads and writes encrypted cookies. Nodes with the same settings read each other's, so they share no state.
type cookies struct {
	aead     cipher.AEAD
	suffix   string   // of the names: browsers send a cookie to all ports of a host, where other clusters may run
	redirect *url.URL // the public address of the callback, or nil
}

func newCookies(issuer string, c loginConfig) cookies {
	// These calls fail only for other key lengths.
	derived, _ := hkdf.Key(sha256.New, []byte(c.sessionSecret), nil, "troupe session\n"+issuer+"\n"+c.clientID, 36)
	block, _ := aes.NewCipher(derived[:32])
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	return cookies{aead: aead, suffix: fmt.Sprintf("_%x", derived[32:]), redirect: c.redirect}
}

// build returns a cookie without a value. SameSite=Strict would withhold it when the provider redirects back.
func (c cookies) build(r *http.Request, name string, maxAge int) *http.Cookie {
	cookie := &http.Cookie{Name: name + c.suffix, Path: "/", MaxAge: maxAge, HttpOnly: true,
		SameSite: http.SameSiteLaxMode, Secure: r.TLS != nil}
	if c.redirect != nil {
		cookie.Path = strings.TrimSuffix(c.redirect.EscapedPath(), CallbackPath) + "/"
		cookie.Secure = c.redirect.Scheme == "https"
	}
	return cookie
}

func (c cookies) set(w http.ResponseWriter, r *http.Request, name string, value any, life time.Duration) error {
	plain, err := json.Marshal(value)
	if err != nil {
		return err
	}
	cookie := c.build(r, name, int(life.Seconds()))
	cookie.Value = base64.RawURLEncoding.EncodeToString(c.aead.Seal(nil, nil, plain, []byte(name)))
	if len(cookie.Value) > maxCookieBytes {
		return fmt.Errorf("the cookie needs %d bytes, and browsers store only %d", len(cookie.Value), maxCookieBytes)
	}
	http.SetCookie(w, cookie)
	return nil
}

// get reports whether the request has an authentic cookie of this name, and decodes it into value.
func (c cookies) get(r *http.Request, name string, value any) bool {
	for _, cookie := range r.CookiesNamed(name + c.suffix) {
		sealed, err := base64.RawURLEncoding.DecodeString(cookie.Value)
		if err != nil {
			continue
		}
		if plain, err := c.aead.Open(nil, nil, sealed, []byte(name)); err == nil {
			return json.Unmarshal(plain, value) == nil
		}
	}
	return false
}

func (c cookies) remove(w http.ResponseWriter, r *http.Request, name string) {
	http.SetCookie(w, c.build(r, name, -1))
}
