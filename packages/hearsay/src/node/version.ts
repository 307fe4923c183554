import { readFileSync } from 'node:fs'

/** hearsay's version, as its package says. @throws Error if the package is not there, as in a bundle */
export function packageVersion(): string {
  const text = readFileSync(new URL('../../package.json', import.meta.url), 'utf8')
  return (JSON.parse(text) as { version: string }).version
}
