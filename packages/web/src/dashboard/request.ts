import { signal } from '@preact/signals'
import type { ErrorResponse } from 'hearsay-agent'
import { token } from './token.ts'

/** A request that failed. `status` is 0 if the agent did not respond. */
export class ApiError extends Error {
  readonly status: number
  /** The error code of the native API, or `''`. */
  readonly code: string

  constructor(status: number, code: string, message: string) {
    super(message)
    this.status = status
    this.code = code
  }
}

/** Options for {@link request}. */
export interface RequestOptions {
  /** Default: `GET`, or `POST` if there is a body. */
  readonly method?: string
  /** The request body. A string is sent unchanged, and an object is sent as JSON. */
  readonly body?: string | object
  readonly signal?: AbortSignal | undefined
  /** Default: the session token. */
  readonly token?: string
  /** The time limit for the whole response, in milliseconds. Default: 10,000. */
  readonly timeoutMs?: number
  /** For an NDJSON response: stops reading after this many lines. Default: all lines. */
  readonly maxLines?: number
  /** Called with the size of each part of the response. */
  readonly onBytes?: (bytes: number) => void
}

/** Whether `hearsay up` serves this page. */
export const isDemo = signal(false)

/** Whether the page is signed in with a read-only token. */
export const isReadOnly = signal(false)

const MAX_RESPONSE_BYTES = 16 * 1_048_576

/**
 * Sends a request to the agent. `path` starts with `/v1/`.
 *
 * @returns The parsed JSON, or an array of the lines of an NDJSON response.
 * @throws {ApiError}
 */
export async function request<T>(path: string, options: RequestOptions = {}): Promise<T> {
  const { body, method = body === undefined ? 'GET' : 'POST', timeoutMs = 10_000 } = options
  const deadline = AbortSignal.timeout(timeoutMs)
  const bearer = options.token ?? token.peek()
  const headers = new Headers(bearer === '' ? {} : { authorization: `Bearer ${bearer}` })
  if (typeof body === 'object') headers.set('content-type', 'application/json')
  try {
    const response = await fetch(`..${path}`, {
      method,
      headers,
      body: typeof body === 'object' ? JSON.stringify(body) : (body ?? null),
      cache: 'no-store',
      signal: options.signal === undefined ? deadline : AbortSignal.any([deadline, options.signal]),
    })
    if (response.headers.has('hearsay-demo')) isDemo.value = true
    if (response.ok && bearer === token.peek()) isReadOnly.value = response.headers.has('hearsay-read-only')
    const value = await readBody(response, options)
    if (response.ok && typeof value === 'string') throw new SyntaxError('not JSON')
    if (response.ok) return value as T
    const { error } = (value ?? {}) as Partial<ErrorResponse>
    const isPlainText = typeof value === 'string' && value !== '' && !value.startsWith('<') // not a proxy's error page
    const message = error?.message ?? (isPlainText ? value : `The response has status ${response.status}.`)
    throw new ApiError(response.status, error?.code ?? '', message)
  } catch (error) {
    if (error instanceof ApiError) throw error
    if (error instanceof SyntaxError)
      throw new ApiError(0, '', 'The response is not valid JSON. It may be a proxy’s page.')
    const problem = deadline.aborted ? `did not respond within ${timeoutMs / 1000} s` : 'cannot be reached'
    throw new ApiError(0, '', `The agent ${problem}.`)
  }
}

async function readBody(response: Response, { maxLines = Infinity, onBytes }: RequestOptions): Promise<unknown> {
  const type = response.headers.get('content-type') ?? ''
  const isLines = type.includes('ndjson')
  const reader = response.body?.getReader()
  const decoder = new TextDecoder()
  let text = ''
  let bytes = 0
  let lines = 0
  for (let part = await reader?.read(); part?.value !== undefined; part = await reader?.read()) {
    const chunk = decoder.decode(part.value, { stream: true })
    text += chunk
    bytes += part.value.length
    onBytes?.(part.value.length)
    if (isLines) lines += chunk.split('\n').length - 1
    if (lines >= maxLines || bytes > MAX_RESPONSE_BYTES) await reader?.cancel()
  }
  if (bytes > MAX_RESPONSE_BYTES)
    throw new ApiError(response.status, 'ERR_TOO_LARGE', 'The response exceeds 16 MiB. Use the command line instead.')
  if (isLines) return text.split('\n', Math.min(lines, maxLines)).map((line): unknown => JSON.parse(line))
  return type.includes('json') && text !== '' ? JSON.parse(text) : text
}
