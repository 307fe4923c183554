/**
 * Makes an object look like a new session of express-session whose cookie has been sent, as in a login that streams its
 * response. The client may log out before such a session is saved.
 */
export function withCookieSent<T extends object>(session: T): T {
  return Object.defineProperty(session, 'req', { value: { res: { headersSent: true } } })
}
