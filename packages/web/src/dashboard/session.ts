import { signal } from '@preact/signals'
import type { SessionResponse } from 'hearsay-agent'
import { hasUnsavedText } from './drafts.ts'
import { type ApiError, request } from './request.ts'
import { askOtherTabs, heldTokens, setToken, token } from './token.ts'

const SESSION = '/v1/hearsay/session'

/** The error of the last attempt to sign in. */
export const signInError = signal<ApiError | undefined>(undefined)

/** The error of the last attempt to sign out, and the tokens that may still be valid. */
export const signOutFailure = signal<{ readonly error: ApiError; readonly tokens: readonly string[] } | undefined>(
  undefined,
)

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
 * Forgets this browser's session tokens and revokes them on the agent. This signs out every tab that uses one of them,
 * including closed tabs and tabs in other browsers.
 */
export async function signOut(): Promise<void> {
  if (hasUnsavedText() && !confirm('Sign out, and discard the text that you have not saved or sent?')) return
  const tokens = [...new Set([...(signOutFailure.value?.tokens ?? []), ...heldTokens()])]
  setToken('')
  const revoke = (revoked: string): Promise<ApiError[]> =>
    request(SESSION, { method: 'DELETE', token: revoked }).then(
      () => [],
      (error: ApiError) => (error.status === 401 ? [] : [error]), // 401: it is no longer valid anyway
    )
  const [error] = (await Promise.all(tokens.map(revoke))).flat()
  signOutFailure.value = error && { error, tokens }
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

/** Returns the token in a pasted address of the dashboard, or else the pasted text itself. */
export function tokenIn(pasted: string): string {
  const text = pasted.trim()
  return parseFragment(/#\S*/.exec(text)?.[0] ?? '').value ?? text
}

/**
 * Splits `#token=TOKEN` or `#/screen?token=TOKEN` into the token and the rest. The token is in the fragment, which a
 * browser never sends to a server.
 */
function parseFragment(hash: string): { value: string | null; rest: string } {
  const [start = '', path = ''] = /^#(\/[^?]*)?\??/.exec(hash) ?? []
  const search = hash.slice(start.length)
  const fields = search.split('&').filter((field) => !field.startsWith('token='))
  return {
    value: new URLSearchParams(search.replaceAll('+', '%2B')).get('token'),
    rest: `#${path || '/'}${fields.length > 0 ? `?${fields.join('&')}` : ''}`,
  }
}

async function signInFromAddress(): Promise<void> {
  const { value, rest } = parseFragment(location.hash)
  if (value === null) return
  history.replaceState(null, '', rest)
  dispatchEvent(new HashChangeEvent('hashchange'))
  if (isToken(value)) await signIn(value)
}
