import { readdirSync } from 'node:fs'
import type { Parity } from './parity.ts'

/** Loads the comparisons that the files `NAME.parity.ts` export as `parities`. `HEARSAY_SCENARIO` selects files by name. */
export async function loadParities(): Promise<Parity[]> {
  const only = process.env['HEARSAY_SCENARIO'] ?? ''
  const files = readdirSync(new URL('.', import.meta.url)).filter(
    (file) => /\.parity\.[jt]s$/.test(file) && file.includes(only),
  )
  const modules = files.map((file) => import(new URL(file, import.meta.url).href) as Promise<{ parities: Parity[] }>)
  return (await Promise.all(modules)).flatMap(({ parities }) => parities)
}
