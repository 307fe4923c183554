import type { IncomingMessage } from 'node:http'

const timers = new WeakMap<IncomingMessage, NodeJS.Timeout>()

/**
 * Calls `onTimeout` unless the whole request arrives within `timeoutMs`. Unlike Node's `requestTimeout`, this deadline
 * can be extended.
 */
export function setRequestDeadline(request: IncomingMessage, timeoutMs: number, onTimeout: () => void): void {
  const timer = setTimeout(() => request.complete || onTimeout(), timeoutMs).unref()
  timers.set(request, timer)
  request.once('close', () => clearTimeout(timer))
}

/** Restarts a request's deadline. Called while an authenticated upload is making progress. */
export function extendRequestDeadline(request: IncomingMessage): void {
  timers.get(request)?.refresh()
}
