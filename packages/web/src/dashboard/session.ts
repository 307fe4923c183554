import { signal } from '@preact/signals'
import type { SessionResponse } from 'hearsay-agent'
import { type ApiError, request } from './request.ts'
import { askOtherTabs, setToken, token } from './token.ts'

const SESSION = '/v1/hearsay/session'

/** The error of the last attempt to sign in. */
export const signInError = signal<ApiError | undefined>(undefined)

/**
 * Exchanges the agent's token for a session token. Never store the agent's token, because it might not expire. If
 * another program took over the agent's port, the page could send the stored token to that program.
 */
export async function signIn(agentToken: string): Promise<void> {
  try {
    setToken((await request<SessionResponse>(SESSION, { method: 'POST', token: agentToken })).token)
    signInError.value = undefined
  } catch (error) {
    signInError.value = error as ApiError
  }
}

/**
 * Forgets the session token and revokes it on the agent. This signs out every tab that uses the token, including closed
 * tabs and tabs in other browsers.
 */
export function signOut(): void {
  const revoked = token.value
  setToken('')
  request(SESSION, { method: 'DELETE', token: revoked }).catch((error: ApiError) => (signInError.value = error))
}

/** Signs in with the token in the address bar. If there is none, uses the token of another open tab. */
export async function startSession(): Promise<void> {
  addEventListener('hashchange', () => void signInFromAddress())
  await signInFromAddress()
  if (token.value === '') askOtherTabs()
}

/** Returns whether a text can be sent as a token. */
export function isToken(text: string): boolean {
  return /^[!-~]{1,1024}$/.test(text)
}

/**
 * Signs in with a token in the URL: `#token=TOKEN` or `#/screen?token=TOKEN`. The token is in the fragment, which a
 * browser never sends to a server.
 */
async function signInFromAddress(): Promise<void> {
  const [start = '', path = ''] = /^#(\/[^?]*)?\??/.exec(location.hash) ?? []
  const search = location.hash.slice(start.length)
  const value = new URLSearchParams(search.replaceAll('+', '%2B')).get('token')
  if (value === null) return
  const rest = search.split('&').filter((field) => !field.startsWith('token='))
  history.replaceState(null, '', `#${path || '/'}${rest.length > 0 ? `?${rest.join('&')}` : ''}`)
  dispatchEvent(new HashChangeEvent('hashchange'))
  if (isToken(value)) await signIn(value)
}
