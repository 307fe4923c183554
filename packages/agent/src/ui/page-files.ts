import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { createRequire } from 'node:module'
import { dirname, extname, join } from 'node:path'
import { errorMessage } from 'hearsay-common'

const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.txt': 'text/plain; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.woff2': 'font/woff2',
}

const POLICY = [
  "default-src 'none'",
  ...['script', 'style', 'img', 'font', 'connect'].map((kind) => `${kind}-src 'self'`),
  ...['base-uri', 'form-action', 'frame-ancestors'].map((directive) => `${directive} 'none'`),
]

const HEADERS = {
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cache-control': 'no-cache', // the names stay the same after an upgrade, so a browser revalidates its copy
}

/** A web page whose files come from an npm package. */
export interface Page {
  /** The page's name, for error messages. */
  readonly name: string
  /** The URL path under which the page is served. */
  readonly path: string
  /** Additional directives for the page's content security policy. */
  readonly policy: readonly string[]
  folder(): string
}

const DASHBOARD: Page = {
  name: 'dashboard',
  path: '/ui/',
  policy: ["require-trusted-types-for 'script'"],
  folder: () => join(dirname(createRequire(import.meta.url).resolve('hearsay-agent/package.json')), 'dist', 'ui'),
}

/**
 * Serves the dashboard's files under `/ui/`, and returns whether the request was for one of them. The files contain no
 * cluster data, so they need no token.
 */
export function servePage(request: IncomingMessage, response: ServerResponse): boolean {
  const { method, url = '', headers } = request
  if (method !== 'GET' && method !== 'HEAD') return false
  const [path = ''] = url.split('?', 1)
  if (path === '/ui' || (path === '/' && headers.accept?.includes('text/html') === true))
    response.writeHead(302, { location: 'ui/' }).end() // relative, for a proxy with a path prefix
  else if (path.startsWith('/ui/')) sendPageFile(DASHBOARD, request, response)
  else return false
  return true
}

/** Responds with the requested file of `page`. */
export function sendPageFile(page: Page, { headers, url = '' }: IncomingMessage, response: ServerResponse): void {
  const name = url.split('?', 1)[0]?.slice(page.path.length) || 'index.html'
  const common = { ...HEADERS, 'content-security-policy': [...POLICY, ...page.policy].join('; ') }
  const notFound = `The ${page.name} has no such file. It starts at ${page.path}.`
  const fail = (status: number, message: string): void =>
    void response.writeHead(status, { ...common, 'content-type': TYPES['.txt'] }).end(`${message}\n`)
  const type = /^\w[\w.-]{0,100}$/.test(name) ? TYPES[extname(name)] : undefined
  if (type === undefined) return fail(404, notFound)
  try {
    const body = readFileSync(join(page.folder(), name)) // so that requests cannot hold files open
    const etag = `"${createHash('sha256').update(body).digest('base64url')}"`
    if (headers['if-none-match']?.includes(etag) === true) response.writeHead(304, { ...common, etag }).end()
    else response.writeHead(200, { ...common, etag, 'content-type': type, 'content-length': body.length }).end(body)
  } catch (error) {
    const { code = errorMessage(error) } = error as NodeJS.ErrnoException
    if (code === 'ENOENT') fail(404, notFound)
    else fail(500, `The ${page.name}'s files cannot be read: ${code}`)
  }
}
