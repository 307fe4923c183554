import { createRequire } from 'node:module'
import type * as LosslessJson from 'lossless-json'

/**
 * Returns the `lossless-json` module, which parses 64-bit numbers exactly. It is loaded on first use, to keep `--help`
 * fast.
 */
export function losslessJson(): typeof LosslessJson {
  return createRequire(import.meta.url)('lossless-json') as typeof LosslessJson
}

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g

/**
 * Parses JSON that contains no fractional numbers, and returns the numbers as bigints. The `lossless-json` package is
 * not used, because it is too slow for large values.
 */
export function parseWithBigints(json: string): unknown {
  const marked = json.replace(STRING_OR_NUMBER, (token) => (token.startsWith('"') ? token : `{"#":"${token}"}`))
  return JSON.parse(marked, (_, value: { readonly '#'?: string } | null) => {
    const digits = value?.['#']
    return digits === undefined ? value : BigInt(digits)
  })
}
