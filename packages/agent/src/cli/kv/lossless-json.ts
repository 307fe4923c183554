import { createRequire } from 'node:module'
import type * as LosslessJson from 'lossless-json'

/** Loads the JSON parser that keeps 64-bit numbers, on first use, so that `--help` does not wait for it. */
export function losslessJson(): typeof LosslessJson {
  return createRequire(import.meta.url)('lossless-json') as typeof LosslessJson
}
