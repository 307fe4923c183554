import { IncomingMessage, request } from 'node:http'
import { request as requestTls } from 'node:https'
import type { Socket } from 'node:net'
import { unescape } from 'node:querystring'
import type { Check } from '../definitions.ts'
import type { CheckTls } from './check-tls.ts'
import { CHECK_HEADER, type CheckResult, failure, MAX_OUTPUT_BYTES, socketOptions } from './probe.ts'

const MAX_REDIRECTS = 10
const REDIRECTS = [301, 302, 303, 307, 308]
/**
 * The default headers of an HTTP check. The user agent matches Consul's, because firewalls and log filters use it to
 * recognize health checks.
 */
const DEFAULT_HEADERS = { 'user-agent': 'Consul Health Check', accept: 'text/plain, text/*, */*' }
/**
 * Matches the headers that an HTTP check may not set. With these headers, an attacker could smuggle in a second
 * request, or make a proxy strip the `x-hearsay-check` header.
 */
const FRAMING_HEADER = /^(?:connection|content-length|expect|transfer-encoding|upgrade)$/i
/** Lenient parsing is safe here, because a connection carries one response, which is not passed on. */
const PARSER_OPTIONS = { insecureHTTPParser: true, maxHeaderSize: 65_536 }
const MAX_STATUS_LINE_BYTES = 256
/** Shorter query values, as in `?full=1`, are not treated as secrets. */
const MIN_SECRET_LENGTH = 4
const HIDDEN = '(hidden: may repeat a secret)'
const MAX_SEARCHED_QUERY_LENGTH = 4096

/** One request in a chain of redirects. */
interface Hop {
  readonly url: URL
  readonly method: string
  readonly body: string | undefined
}

/** Sends a request to a URL. The status code decides the result. Only the beginning of the response body is read. */
export async function probeHttp(check: Check, signal: AbortSignal, tls: CheckTls): Promise<CheckResult> {
  const { http = '', method = 'GET', body } = check
  const what = `HTTP ${method} ${redactUrl(http)}`
  try {
    const url = new URL(http)
    const response = await follow(check, { url, method, body }, signal, tls)
    const { statusCode: code = 0, statusMessage } = response
    const status = code >= 200 && code < 300 ? 'passing' : code === 429 ? 'warning' : 'critical'
    const text = await readBeginning(response)
    const output = url.search === '' ? text : text.replaceAll(url.search, '?***') // error pages repeat the URL
    const reply = mayRepeatSecret(`${statusMessage} ${output}`, url) ? HIDDEN : `${statusMessage} Output: ${output}`
    return { status, output: `${what}: ${code} ${reply}` }
  } catch (error) {
    const result = failure(what, error, signal)
    if (!URL.canParse(http) || !mayRepeatSecret(result.output.slice(what.length), new URL(http))) return result
    return { ...result, output: `${what}: ${(error as NodeJS.ErrnoException).code ?? 'failed'} ${HIDDEN}` }
  }
}

/**
 * Hides a URL's credentials and query string. They must not appear in a check's output, because clients can read that
 * output.
 */
function redactUrl(url: string): string {
  return url
    .replace(/#.*/s, '')
    .replace(/\?.*/s, '?***')
    .replace(/^(\w+:\/+)[^/]*@/, '$1***@')
}

/**
 * Returns whether a text may contain the URL's password or a value of its query. Escaping leaves letters and digits alone, so this looks
 * for the beginning of each run of them. Short runs count only in a value that has no long one.
 */
function mayRepeatSecret(text: string, url: URL): boolean {
  if (url.search.length > MAX_SEARCHED_QUERY_LENGTH) return true
  const lowerCase = text.toLowerCase()
  const appears = (run: string): boolean => lowerCase.includes(run.slice(0, MIN_SECRET_LENGTH + 1))
  const [user = '', password = ''] = [url.username, url.password].map((part) => unescape(part))
  const credentials =
    user + password === '' ? [] : [password || user, Buffer.from(`${user}:${password}`).toString('base64')]
  return [...url.searchParams, ...credentials.map((value) => ['', value] as const)].some(([name, value]) => {
    const secret = /^=*$/.test(value) ? name : value
    const runs = secret.toLowerCase().split(/[^a-z\d]+/)
    const long = runs.filter((run) => run.length >= MIN_SECRET_LENGTH)
    return long.length > 0 ? long.some(appears) : secret.length >= MIN_SECRET_LENGTH && runs.some(appears)
  })
}

async function follow(check: Check, first: Hop, signal: AbortSignal, tls: CheckTls): Promise<IncomingMessage> {
  for (let hop = first, redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
    const response = await send(check, hop, hop.url.origin === first.url.origin, signal, tls)
    const { statusCode = 0, headers } = response
    if (check.disableRedirects || headers.location === undefined || !REDIRECTS.includes(statusCode)) return response
    response.destroy()
    const url = new URL(headers.location, hop.url)
    hop = statusCode >= 307 || hop.method === 'HEAD' ? { ...hop, url } : { url, method: 'GET', body: undefined }
  }
  throw new Error(`stopped after ${MAX_REDIRECTS} redirects`)
}

/**
 * Sends one request in a redirect chain. The health check's headers and client certificate are sent only if
 * `isSameOrigin` is true.
 */
function send(
  check: Check,
  hop: Hop,
  isSameOrigin: boolean,
  signal: AbortSignal,
  tls: CheckTls,
): Promise<IncomingMessage> {
  const { url, method, body } = hop
  const own = Object.entries((isSameOrigin && check.headers) || {}).filter(([name]) => !FRAMING_HEADER.test(name))
  const headers = { ...DEFAULT_HEADERS, ...Object.fromEntries(own.map(([name, values]) => [name, values.join(', ')])) }
  const length = body === undefined ? {} : { 'content-length': Buffer.byteLength(body) }
  const options = { ...socketOptions(check, url.hostname.replaceAll(/[[\]]/g, '')), method, signal, agent: false }
  const secureContext = url.protocol === 'https:' ? tls.context(isSameOrigin) : undefined
  return new Promise((resolve, reject) => {
    const outgoing = (url.protocol === 'https:' ? requestTls : request)(
      url,
      {
        ...options,
        ...PARSER_OPTIONS,
        ...(secureContext && { secureContext }),
        headers: { [CHECK_HEADER]: '1', ...headers, ...length },
      },
      resolve,
    )
    let interim = 0
    outgoing.on('information', () => ++interim > 5 && outgoing.destroy(new Error('too many 1xx responses')))
    let beginning = ''
    const record = (chunk: Buffer): void =>
      void (beginning += chunk.toString('latin1', 0, MAX_STATUS_LINE_BYTES - beginning.length))
    outgoing.on('socket', (socket) => socket.prependListener('data', record))
    outgoing.on('error', (error) => {
      const response = fromStatusLine(outgoing.socket as Socket, beginning, error)
      if (response === undefined) reject(error)
      else resolve(response)
    })
    outgoing.on('close', () => reject(new Error('the connection was closed without a response')))
    outgoing.end(body)
  })
}

/** Recovers the status of a response whose headers even the lenient parser rejects. The body describes the error. */
function fromStatusLine(socket: Socket, beginning: string, error: NodeJS.ErrnoException): IncomingMessage | undefined {
  const [, code, statusMessage = ''] = /^HTTP\/1\.[01] +([2-5]\d\d)(?: (.*))?\r?\n/.exec(beginning) ?? []
  if (code === undefined || !error.code?.startsWith('HPE_')) return undefined
  const response = Object.assign(new IncomingMessage(socket), {
    statusCode: Number(code),
    statusMessage,
    complete: true,
  })
  response.push(`(${error.message})`)
  response.push(null)
  return response
}

async function readBeginning(response: IncomingMessage): Promise<string> {
  let body = Buffer.alloc(0)
  try {
    for await (const chunk of response as AsyncIterable<Buffer>) {
      body = Buffer.concat([body, chunk.subarray(0, MAX_OUTPUT_BYTES)])
      if (body.length >= MAX_OUTPUT_BYTES) break // closes the connection
    }
    return body.toString()
  } catch {
    return `${body.toString()} ... (the body did not end)`
  }
}
