import { randomUUID } from 'node:crypto'
import type { Readable } from 'node:stream'
import type { ConsulResponse } from './route.ts'

/** The headers that stop browsers from treating an untrusted body as a web page or a script (CVE-2020-25864). */
export const SANDBOX_HEADERS: Readonly<Record<string, string>> = {
  'X-Content-Type-Options': 'nosniff',
  'Content-Security-Policy': 'sandbox',
}

const COMMA = 0x2c
/** V8 keeps a string of this length in its young generation, even with two bytes per character. */
const MAX_JOINED_LENGTH = 60_000

/** A JSON value that is serialized only once, even if many responses use it as their `json`. */
export class CachedJson {
  readonly bytes: Buffer

  constructor(text: string | Buffer) {
    this.bytes = typeof text === 'string' ? Buffer.from(text) : text
  }

  /** Joins JSON texts into an array. It builds no long string, because each would soon cost a full garbage collection. */
  static ofItems(texts: readonly string[]): CachedJson {
    const length = texts.reduce((sum, text) => sum + text.length + 1, 1)
    if (length <= MAX_JOINED_LENGTH) return new CachedJson(`[${texts.join(',')}]`)
    const size = texts.reduce((sum, text) => sum + Buffer.byteLength(text), 1 + texts.length)
    const bytes = Buffer.allocUnsafe(size)
    let at = bytes.write('[')
    for (const text of texts) {
      at += bytes.write(text, at)
      bytes[at++] = COMMA
    }
    bytes.write(']', size - 1) // replaces the last comma
    return new CachedJson(bytes)
  }

  /** Lets `JSON.stringify` serialize the value, with every digit of its numbers. `?pretty` needs this. */
  toJSON(): unknown {
    return JSON.parse(this.bytes.toString(), (_key, item: unknown, { source = '' }: { source?: string } = {}) =>
      typeof item === 'number' && /^\d{16,}$/.test(source) ? BigInt(source) : item,
    )
  }
}

/** Returns a response's body and default content type. */
export function responseBody(
  { json, body }: ConsulResponse,
  isPretty: boolean,
): { readonly body: Uint8Array | Readable; readonly type: string | undefined } {
  if (json !== undefined) {
    const type = 'application/json'
    if (isPretty) return { body: Buffer.from(`${stringify(json, 4)}\n`), type }
    return { body: json instanceof CachedJson ? json.bytes : Buffer.from(stringify(json)), type }
  }
  if (body === undefined) return { body: Buffer.alloc(0), type: undefined }
  return { body: typeof body === 'string' ? Buffer.from(body) : body, type: 'text/plain; charset=utf-8' }
}

/** Like `JSON.stringify`, but writes a bigint as a number with all of its digits. */
export function stringify(value: unknown, indent?: number): string {
  try {
    return JSON.stringify(value, undefined, indent)
  } catch {
    const marker = randomUUID() // unpredictable, so that no string in the value contains it
    const text = JSON.stringify(value, (_key, item) => (typeof item === 'bigint' ? `${marker}${item}` : item), indent)
    return text.replace(/"([\da-f-]{36})(-?\d+)"/g, (all, prefix, digits) => (prefix === marker ? digits : all))
  }
}
