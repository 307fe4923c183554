import { once } from 'node:events'
import { appendFileSync, writeFileSync } from 'node:fs'
import { type IncomingMessage, request } from 'node:http'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { builtScript } from '../../support/project.ts'
import { waitUntil } from '../../support/wait-until.ts'

/** The compiled application. */
export const APPLICATION: string = builtScript('test/interop/single-server/server-process.js')

/** A port of 127.0.0.1, or the path of a Unix socket. */
export type Address = number | string

/** A response of the application. Each route sets only some of the fields. */
export interface Answer {
  readonly cookie: string
  readonly user?: string
  readonly pid?: number
  readonly members?: number
  readonly kept?: number
  readonly undone?: number
}

/** Sends a request, such as `GET /user`, on a new connection. Rejects unless the whole response arrives with 200. */
export async function call(address: Address, line: string, cookie = ''): Promise<Answer> {
  const [method, path] = line.split(' ')
  const target = typeof address === 'number' ? { host: '127.0.0.1', port: address } : { socketPath: address }
  const options = { method, path, headers: { cookie }, agent: false, signal: AbortSignal.timeout(90_000) }
  const sent = request({ ...target, ...options }).on('error', () => {}) // a later error also ends the body
  const [response] = (await once(sent.end(), 'response')) as [IncomingMessage]
  const body = await text(response)
  if (response.statusCode !== 200) throw new Error(`${line}: ${response.statusCode} ${body.slice(0, 600)}`)
  const fields: object = body.startsWith('{') ? JSON.parse(body) : {}
  return { ...fields, cookie: response.headers['set-cookie']?.[0]?.split(';')[0] ?? '' }
}

/** Repeats a request until it succeeds with a wanted answer. */
export async function untilAnswer(
  address: Address,
  line: string,
  isWanted: (answer: Answer) => boolean = () => true,
  { cookie = '', everyMs = 25 }: { cookie?: string; everyMs?: number } = {},
): Promise<Answer> {
  let last: Answer | string = ''
  const isAnswered = async (): Promise<boolean> => {
    last = await call(address, line, cookie).catch(String)
    return typeof last !== 'string' && isWanted(last)
  }
  await waitUntil(`${address} gives the wanted answer to ${line}`, isAnswered, { everyMs, seen: () => last })
  return last as unknown as Answer
}

/** Writes a file that runs the application, for programs that watch or manage one. Returns its path. */
export function writeEntry(folder: string): string {
  const path = join(folder, 'app.mjs')
  writeFileSync(path, `import ${JSON.stringify(pathToFileURL(APPLICATION))}\n`)
  return path
}

/** Saves a watched file. Resolves with the milliseconds until a new process has answered a request with the cookie. */
export async function saveEntry(entry: string, address: Address, cookie: string): Promise<number> {
  const { pid: old } = await untilAnswer(address, 'GET /user')
  await sleep(500) // a watcher ignores a change just after a start, and gives no sign when that ends
  const savedAt = performance.now()
  appendFileSync(entry, '\n')
  await untilAnswer(address, 'GET /user', ({ pid }) => pid !== old, { cookie, everyMs: 5 })
  return performance.now() - savedAt
}
