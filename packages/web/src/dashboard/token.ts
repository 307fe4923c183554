import { signal } from '@preact/signals'
import { load, store } from './tab-storage.ts'

/** An agent has two session tokens at a time. Older tokens are revoked, or are those of an earlier run. */
const MAX_HELD = 8
/** The name includes the URL path, because agents behind one proxy share an origin. */
const otherTabs = new BroadcastChannel(`hearsay-token:${location.pathname}`)

/** The session token, or `''`. It is kept until the tab closes. */
export const token = signal((load('token') as string | undefined) ?? '')
let held = (load('held') as string[] | undefined) ?? []

/** A string is the new token, a list has tokens that a tab has held, and `null` asks for both. */
type Message = string | string[] | null

otherTabs.addEventListener('message', ({ data }: MessageEvent<Message>) => {
  if (Array.isArray(data)) return hold(token.value === '' ? [] : [...data, ...held])
  if (data !== null) keep(data)
  else if (token.value !== '') send(token.value)
  if (held.length > 1) send(held)
})

/** Sets the token in all browser tabs that show this dashboard. */
export function setToken(value: string): void {
  keep(value)
  send(value)
}

/**
 * Returns the session tokens that any tab has had since the last sign-out. Opening a read-only address replaces the
 * token with full access, but does not revoke it.
 */
export function heldTokens(): readonly string[] {
  return held
}

/** Asks the other tabs to send their token. */
export function askOtherTabs(): void {
  send(null)
}

function keep(value: string): void {
  hold(value === '' ? [] : [...held, value])
  store('token', value)
  token.value = value
}

function hold(tokens: readonly string[]): void {
  held = [...new Set(tokens.toReversed())].slice(0, MAX_HELD).reverse()
  store('held', held)
}

const send: (message: Message) => void = otherTabs.postMessage.bind(otherTabs)
