import { RecentMap } from '../base/recent-map.ts'
import type { PostRef } from '../protocols/dissemination/index.ts'
import { HearsayError } from './errors.ts'

/** Origins in hexadecimal, which takes longer than the rest of an id. */
const prefixes = new RecentMap<number, string>(10_000)

/** The id of a message, for programs and people. */
export function idOf({ origin, sequence }: PostRef): string {
  let prefix = prefixes.get(origin)
  if (prefix === undefined) {
    prefix = `${origin.toString(16).padStart(12, '0')}-`
    prefixes.set(origin, prefix)
  }
  return prefix + sequence
}

/** Which message an id stands for. @throws HearsayError ERR_BAD_OPTION */
export function parseId(id: string): PostRef {
  const [, origin = '', sequence = ''] = /^([0-9a-f]{12})-([1-9]\d{0,14})$/.exec(id) ?? []
  if (origin !== '') return { origin: Number.parseInt(origin, 16), sequence: Number(sequence) }
  const example = 'one is like 0123456789ab-7, as publish() returns it'
  throw new HearsayError('ERR_BAD_OPTION', `${JSON.stringify(id.slice(0, 64))} is no message's id: ${example}`)
}
