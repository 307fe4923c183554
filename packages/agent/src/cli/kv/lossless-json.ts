import { createRequire } from 'node:module'
import type * as LosslessJson from 'lossless-json'

/** Loads the JSON parser that keeps 64-bit numbers, on first use, so that `--help` does not wait for it. */
export function losslessJson(): typeof LosslessJson {
  return createRequire(import.meta.url)('lossless-json') as typeof LosslessJson
}

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g

/** Parses JSON whose numbers are integers, as bigints. `lossless-json` is too slow for large values. */
export function parseWithBigints(json: string): unknown {
  const marked = json.replace(STRING_OR_NUMBER, (token) => (token.startsWith('"') ? token : `{"#":"${token}"}`))
  return JSON.parse(marked, (_, value: { readonly '#'?: string } | null) => {
    const digits = value?.['#']
    return digits === undefined ? value : BigInt(digits)
  })
}
