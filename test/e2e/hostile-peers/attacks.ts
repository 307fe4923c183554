import { ByteWriter } from 'hearsay-common'
import { decodeStructured, encodeStructured } from '../../../packages/hearsay/src/plugin-api/structured-codec.ts'

/** Turns an honest response into a hostile one. */
export interface Attack {
  readonly name: string
  answer(honest: Uint8Array, request: Uint8Array): Uint8Array | Promise<Uint8Array>
}

/** The encoding of a response. */
export interface Format {
  encode(value: never): Uint8Array
  decode(bytes: Uint8Array): unknown
}

/** Active content. */
export const PAGE = '<!doctype html><script>alert(1)</script>'
/** Responses in JSON. */
export const JSON_FORMAT: Format = {
  encode: (value) => Buffer.from(JSON.stringify(value)),
  decode: (bytes) => JSON.parse(Buffer.from(bytes).toString()),
}
/** Responses in the `structured` codec. */
export const STRUCTURED: Format = { encode: encodeStructured, decode: decodeStructured }

const LARGE = 15_000_000
const VALUES = [
  null,
  -1,
  1e308,
  PAGE,
  [],
  'constructor',
  {},
  `a${' '.repeat(100_000)}z`,
  undefined,
  2 ** 53 - 1,
  '\r\nx: y',
]

/** An attack that ignores the honest response. */
export function fixed(name: string, create: () => Uint8Array | string): Attack {
  let bytes: Uint8Array | undefined
  return { name, answer: () => (bytes ??= Buffer.from(create())) }
}

/** The attacks that apply to every kind of request. */
export const GENERIC: readonly Attack[] = [
  fixed('empty', () => ''),
  fixed('a web page', () => PAGE),
  fixed('oversized JSON', () => `[${'[{}],'.repeat(LARGE / 5)}0]\n`),
  fixed('oversized structure', () => {
    const head = new ByteWriter()
    head.byte(encodeStructured([])[0] as number)
    head.integer(LARGE / 2)
    return Buffer.concat([head.toBytes(), Buffer.alloc(LARGE, encodeStructured({}))])
  }),
  { name: 'truncated', answer: (honest) => honest.subarray(0, honest.length >> 1) },
  { name: 'an error', answer: () => Promise.reject(Object.assign(new Error(PAGE), { code: 'constructor' })) },
]

/** Never responds. */
export const SILENCE: Attack = { name: 'silence', answer: () => new Promise(() => {}) }

/** Replaces one field of a response with an unexpected value, or one byte if the format cannot express that. */
export function mutation(round: number, format: Format | undefined): Attack {
  return {
    name: `mutation ${round}`,
    answer(honest) {
      try {
        const root = [(format as Format).decode(honest)]
        const fields = fieldsOf(root)
        const [parent, key] = fields[(round * 7919) % fields.length] as [object, string]
        Reflect.set(parent, key, VALUES[round % VALUES.length])
        return (format as Format).encode(root[0] as never)
      } catch {
        return honest.map((byte, at) => (at === (round * 7919) % honest.length ? byte ^ (0x80 >> (round % 8)) : byte))
      }
    },
  }
}

function fieldsOf(value: unknown): [parent: object, key: string][] {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return []
  return Object.entries(value).flatMap(([key, child]): [object, string][] => [[value, key], ...fieldsOf(child)])
}
