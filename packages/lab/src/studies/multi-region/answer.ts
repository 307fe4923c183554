import { counted, listed, type Measured } from '../measured.ts'
import type { StudyParameters } from '../study.ts'
import type { Parameter, Variant } from './scenario.ts'

const NAMES = { cache: 'hearsay’s cache', store: 'the replicated store', topic: 'the topic', sketch: 'the baseline' }

/** Answers the study's question from the measurements of the variants that ran. */
export function answer(
  { value, rough, percent }: Measured,
  { nodes, regions, requests, writes, maxStaleMs }: StudyParameters<Parameter>,
  variants: readonly Variant[],
): string[] {
  const isFast = value('cache-in-200-ms-percent') >= 95
  const reachesAll = value('cache-reached-percent') === 100 && value('cache-slowest-s') <= 5
  const verdict = isFast && reachesAll ? 'Yes' : isFast || reachesAll ? 'Only in part' : 'No'
  const last =
    value('cache-reached-percent') === 100
      ? `and the last server after ${rough('cache-slowest-s')} s`
      : 'and some servers never'
  const others = variants.filter((variant) => variant !== 'cache')
  const each = (some: readonly Variant[], format: (variant: Variant) => string): string =>
    listed(some.map((variant) => `${format(variant)} with ${NAMES[variant]}`))
  const bound = `${maxStaleMs / 1000} s`
  const isMissedButFresh = value('sketch-reached-percent') < 100 && value('sketch-stale-reads-percent') < 5
  const isOnlyCacheBounded = variants.every((one) => (value(`${one}-reads-beyond-bound`) === 0) === (one === 'cache'))
  return [
    `${verdict}: with hearsay’s cache, a change reached ${percent('cache-in-200-ms-percent')} of the servers within 200 ms, ${last}. Of ${requests} reads on ${nodes} servers in ${regions} regions, ${percent('cache-stale-reads-percent', 2)} were stale. The times start when the writer receives the database’s confirmation.`,
    `The other designs reached these shares of the servers within 200 ms: ${each(others, (one) => percent(`${one}-in-200-ms-percent`))}. In the end, the baseline had reached ${percent('sketch-reached-percent')}.`,
    `The share of stale reads was ${each(others, (one) => percent(`${one}-stale-reads-percent`, 2))}.${isMissedButFresh ? ` The baseline’s share is small although it misses servers, because the run has only ${counted(writes, 'write')}. A missed server returns a stale row only if it had cached that very row and is asked for it again.` : ''}`,
    `Finally, we cut one region off from the other servers for ${bound} (a partition), changed three rows meanwhile, and read them on every server. The shares above leave that phase out. Including it, the number of reads that were more than ${bound} out of date was ${each(variants, (one) => `${value(`${one}-reads-beyond-bound`)}`)}.${isOnlyCacheBounded ? ' Only the cache limits how stale a read can be: a server that may have missed an invalidation reloads its rows from the database. In the other designs, a server keeps the old row until it hears of the change.' : ''}`,
  ]
}
