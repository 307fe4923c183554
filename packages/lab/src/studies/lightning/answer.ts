import type { Measured } from '../measured.ts'

/** Two methods tie if their measurements differ by less than this share. */
const TIE = 0.1

const METHODS = { staggered: 'flooding every 60 s', 'fast-flood': 'flooding every 5 s', reconciled: 'reconciliation' }

/** Says whether reconciliation beat flooding at both intervals, in delay and in traffic. */
export function compareMethods({ value }: Measured): string {
  const ratio = (flooding: string, key: string): number => value(`reconciled-${key}`) / value(`${flooding}-${key}`)
  const pick = (share: number, less: string, same: string, more: string): string =>
    share < 1 - TIE ? less : share > 1 + TIE ? more : same
  const speed = (flooding: string): string =>
    pick(ratio(flooding, 'mean-s'), 'is faster than', 'ties with', 'is slower than')
  const bytes = (flooding: string): string =>
    pick(ratio(flooding, 'bytes'), 'fewer bytes than', 'about as many bytes as', 'more bytes than')
  const beatsBoth = (key: string): boolean => ratio('staggered', key) < 1 - TIE && ratio('fast-flood', key) < 1 - TIE
  const verdict = beatsBoth('mean-s')
    ? beatsBoth('bytes')
      ? 'Yes'
      : 'Only in speed'
    : beatsBoth('bytes')
      ? 'Only in traffic'
      : 'No'
  const traffic =
    bytes('staggered') === bytes('fast-flood')
      ? `${bytes('staggered')} either`
      : `${bytes('fast-flood')} flooding every 5 s, and ${bytes('staggered')} flooding every 60 s`
  const conjunction = speed('staggered') === speed('fast-flood') ? 'and' : 'although it'
  return `${verdict}: reconciliation ${speed('fast-flood')} flooding every 5 s, ${conjunction} ${speed('staggered')} flooding every 60 s. It sends ${traffic}.`
}

/** Answers the study's question. */
export function answer(measured: Measured): string[] {
  const { value, rough, percent } = measured
  const failed = Math.max(...Object.keys(METHODS).map((id) => value(`${id}-failed-percent`)))
  const isIntervalCheap = value('fast-flood-bytes') < (1 + TIE) * value('staggered-bytes')
  const isCostlier = value('reconciled-bytes') > value('fast-flood-bytes')
  return [
    `${compareMethods(measured)} With any method, at most ${Number(failed.toFixed(3))}% of the routes fail among the ${value('reconciled-nodes')} nodes.`,
    ...Object.entries(METHODS).map(
      ([id, name]) =>
        `With ${name}, an update reaches a node after ${rough(`${id}-mean-s`)} s on average, and costs ${value(`${id}-bytes`).toFixed()} bytes per node. ${percent(`${id}-failed-percent`, 3)} of the routes fail.`,
    ),
    ...(isCostlier
      ? [
          'Reconciliation avoids duplicate copies, but pays for every comparison. The nodes in this model have few peers, so flooding sends few duplicates, and the comparisons cost more than they save.',
        ]
      : []),
    ...(isIntervalCheap
      ? [
          'Flooding every 5 s needs hardly more bytes here, because the model forwards every update at either interval. A real node that waits 60 s can skip an update that a newer one has replaced. The model leaves that saving out.',
        ]
      : []),
  ]
}
