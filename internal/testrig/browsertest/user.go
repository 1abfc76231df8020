package browsertest

import (
	"encoding/json"
	"fmt"
	"time"
)

// Open goes to an address.
func (b *Browser) Open(url string) { b.call("Page.navigate", object{"url": url}, nil) }

// Size sets that of the window.
func (b *Browser) Size(width, height int) {
	b.call("Emulation.setDeviceMetricsOverride", object{"width": width, "height": height, "deviceScaleFactor": 1, "mobile": false}, nil)
}

// Scheme sets what the system prefers: light or dark.
func (b *Browser) Scheme(name string) {
	b.call("Emulation.setEmulatedMedia", object{"features": []object{{"name": "prefers-color-scheme", "value": name}}}, nil)
}

// Picture returns the window as a PNG.
func (b *Browser) Picture() []byte {
	var got struct{ Data []byte }
	b.call("Page.captureScreenshot", object{}, &got)
	return got.Data
}

func (b *Browser) eval(script string, value any) error {
	var got struct {
		Result           struct{ Value json.RawMessage }
		ExceptionDetails *struct{ Exception struct{ Description string } }
	}
	if err := b.try("Runtime.evaluate", object{"expression": script, "returnByValue": value != nil, "awaitPromise": true}, &got); err != nil {
		return err
	}
	if got.ExceptionDetails != nil {
		return fmt.Errorf("%.200s: %s", script, got.ExceptionDetails.Exception.Description)
	}
	if value == nil {
		return nil
	}
	return json.Unmarshal(got.Result.Value, value)
}

// Eval runs a script, and decodes its result into value unless that is nil.
func (b *Browser) Eval(script string, value any) {
	b.t.Helper()
	if err := b.eval(script, value); err != nil {
		b.t.Fatal(err)
	}
}

func (b *Browser) wait(what string, ok func() bool) {
	b.t.Helper()
	for end := time.Now().Add(patience); !ok(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			var text string
			err := b.eval("location.hash + '\\n' + document.body.innerText", &text)
			b.t.Fatalf("waited in vain for %s; the page (%v):\n%.2500s", what, err, text)
		}
	}
}

// Until waits until a JavaScript expression is true. Its %s are the texts, as literals.
func (b *Browser) Until(expression string, texts ...string) {
	b.t.Helper()
	var literals []any
	for _, text := range texts {
		literal, _ := json.Marshal(text)
		literals = append(literals, literal)
	}
	expression = fmt.Sprintf(expression, literals...)
	b.wait(expression, func() (yes bool) { return b.eval("!!("+expression+")", &yes) == nil && yes })
}

// See waits until an element of a selector shows a text that matches a pattern.
func (b *Browser) See(selector, pattern string) {
	b.t.Helper()
	b.Until(matching, selector, pattern)
}

// matching is a script that finds an element by a selector and a pattern of its text.
const matching = `[...document.querySelectorAll(%s)].find(e => new RegExp(%s, 's').test(e.innerText))`

// control is a script that finds a visible, enabled control by its text or label.
const control = `[...document.querySelectorAll(%s)].find(e => !e.disabled && e.checkVisibility() && (e.ariaLabel || e.labels?.[0]?.innerText || e.innerText).trim() == %s)`

// frame waits until the page has drawn what was done.
func (b *Browser) frame() {
	_ = b.eval(`new Promise(done => requestAnimationFrame(() => setTimeout(done)))`, nil) // a link may have left the page
}

// Click presses the link, button or checkbox of that name. It aims at the element and not at a
// point: rows of a live page move.
func (b *Browser) Click(name string) {
	b.t.Helper()
	b.Until(`(e => e && (e.focus(), e.click(), true))(`+control+`)`, "a, button, summary, [type=checkbox]", name)
	b.frame()
}

// Confirm presses a button that opens a dialog, confirms or cancels the dialog, and returns its text.
func (b *Browser) Confirm(name string, agree bool) (question string) {
	b.t.Helper()
	b.Click(name)
	b.Until(`document.querySelector('dialog[open]')`)
	b.Eval(`document.querySelector('dialog[open]').innerText`, &question)
	answer := "no"
	if agree {
		answer = "yes"
	}
	b.Eval(`document.querySelector('dialog[open] [data-answer=`+answer+`]').click()`, nil)
	b.Until(`!document.querySelector('dialog')`)
	b.frame()
	return question
}

// Choose selects the option with the given text in the list of that name.
func (b *Browser) Choose(name, option string) {
	b.t.Helper()
	b.Until(`(list => {
		const option = [...list?.options ?? []].find(o => o.text == %s)
		return option && (option.selected = true, list.dispatchEvent(new Event('change', {bubbles: true})))
	})(`+control+`)`, option, "select", name)
	b.frame()
}

// ClickOn clicks the first element of a selector whose text matches a pattern.
func (b *Browser) ClickOn(selector, pattern string) {
	b.t.Helper()
	b.Until(`(e => e && (e.click(), true))(`+matching+`)`, selector, pattern)
	b.frame()
}

// Type replaces the text of the field of that name.
func (b *Browser) Type(name, text string) {
	b.t.Helper()
	b.Until(`(e => e && (e.focus(), e.select(), true))(`+control+`)`, "input, textarea", name)
	if text == "" {
		b.Press("Backspace")
		return
	}
	b.call("Input.insertText", object{"text": text}, nil)
	b.frame()
}

// Press presses keys, one after the other.
func (b *Browser) Press(keys ...string) {
	b.t.Helper()
	for _, key := range keys {
		e := object{"type": "keyDown", "key": key, "windowsVirtualKeyCode": map[string]int{"Backspace": 8, "Tab": 9, "Enter": 13, "Escape": 27}[key]}
		if len(key) == 1 {
			e["text"] = key
		} else if key == "Enter" {
			e["text"] = "\r"
		}
		b.call("Input.dispatchKeyEvent", e, nil)
		e["type"] = "keyUp"
		b.call("Input.dispatchKeyEvent", e, nil)
		b.frame()
	}
}
