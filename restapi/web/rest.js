// Requests, the stream of events, and answers that stay current.
import {useEffect, useState} from './preact.js'

// Browsers resolve "." and ".." in a path; the server ignores a ";".
export const escape = name => encodeURIComponent(name).replace(/^\.\.?$/, '$&;')
export const at = name => 'connectors/' + escape(name)

// exact is a reviver that keeps numbers as written: offsets can have 64 bits.
export const exact = (_, v, text) => typeof v == 'number' ? JSON.rawJSON(text.source) : v

export async function rest(path, method = 'GET', body, reviver, signal = AbortSignal.timeout(95000)) {
	const answer = await fetch(new URL('../' + path, location.origin + location.pathname), {
		method, body: JSON.stringify(body), headers: {'Content-Type': 'application/json', 'X-Troupe-Origin': location.origin},
		cache: 'no-store', signal,
	}).catch(() => { throw Error('The node does not answer.') })
	const text = await answer.text()
	if (!answer.ok) throw Error(text[0] == '{' ? JSON.parse(text).message : `HTTP ${answer.status}`)
	return text && JSON.parse(text, reviver)
}

const readers = new Set()
// refresh reloads what depends on a connector, or everything.
export const refresh = name => readers.forEach(r => r(name))
// changed has the time of each connector's last event.
export const changed = new Map()

// useStream follows the node's events, and returns {cluster, lost}.
export function useStream() {
	const [state, set] = useState({})
	useEffect(() => {
		let source, timer
		const after = (ms, f) => { clearTimeout(timer); timer = setTimeout(f, ms) }
		const lose = () => {
			source.close()
			set(s => ({lost: Date.now(), ...s}))
			after(1000, open)
		}
		const open = () => {
			source?.close()
			// All tabs share six connections.
			if (document.hidden) return clearTimeout(timer)
			source = new EventSource('../events')
			source.onopen = () => refresh()
			source.onerror = lose
			source.onmessage = e => {
				const {connector} = JSON.parse(e.data)
				changed.set(connector, Date.now())
				refresh(connector)
			}
			source.addEventListener('alive', e => { set(JSON.parse(e.data)); after(8000, lose) })
			after(8000, lose)
		}
		document.onvisibilitychange = open
		open()
	}, [])
	return state
}

// useRest returns [answer, error, when it asked] of a GET. It asks again every so many seconds, and after
// events of the connector `of`; without `of`, of any.
export function useRest(path, every = 30, of, reviver) {
	const [got, set] = useState({})
	useEffect(() => {
		if (!path) return
		const end = new AbortController(), {signal} = end
		let timer, busy, stale
		const load = async () => {
			const begun = Date.now()
			busy = true, stale = false
			if (!document.hidden) await rest(path, 'GET', undefined, reviver, AbortSignal.any([signal, AbortSignal.timeout(95000)])).then(
				data => signal.aborted || set({path, data, begun}),
				e => signal.aborted || set(g => ({...g.path == path && g, path, error: e.message})))
			busy = false
			if (!signal.aborted) timer = setTimeout(load, stale ? Math.min(2000, 200 + Date.now() - begun) : every * 1000)
		}
		const reader = name => {
			if (stale || name && (of ?? name) != name) return
			stale = true
			if (!busy) clearTimeout(timer), timer = setTimeout(load, 100)
		}
		readers.add(reader)
		load()
		return () => { end.abort(); clearTimeout(timer); readers.delete(reader) }
	}, [path])
	return got.path == path ? [got.data, got.error, got.begun] : []
}
