import type { SpreadMode } from '../../population/index.ts'

/** The citation for the experiments that count rounds. */
export const ROUNDS_SOURCE =
  'Pittel: On spreading a rumor, 1987; Doerr, Künnemann: Tight analysis of randomized rumor spreading in complete graphs, ANALCO 2014; Karp, Schindelhauer, Shenker, Vöcking: Randomized rumor spreading, FOCS 2000'
/** The modes, in the order used by the tuples below. */
export const SPREAD_MODES: readonly SpreadMode[] = ['push', 'pull', 'push-pull']

/** The mean number of rounds that each mode took in pilot runs, by cluster size. */
export const ROUNDS: Readonly<Record<string, readonly [push: number, pull: number, pushPull: number]>> = {
  '1e3': [18.02, 13.78, 9.15],
  '1e4': [23.67, 17.52, 11.61],
  '1e5': [29.27, 21.16, 14.01],
}
/** Mean rounds per mode for 1,000 nodes, keyed by fan-out. */
export const FANOUT_ROUNDS: Readonly<Record<number, readonly [push: number, pull: number, pushPull: number]>> = {
  2: [10.67, 8.79, 6.18],
  3: [8.18, 7.05, 5.06],
}
/** Transmissions per node in pilot runs, keyed by cluster size. */
export const SENT: Readonly<Record<string, readonly [push: number, pushPull: number]>> = {
  '1e3': [7.96, 3.41],
  '1e4': [10.3, 3.78],
}

/** Puts the key of a series, such as `1e3` or `1e3-f2`, in words. */
export function describeSeries(key: string): string {
  const [size, fanout] = key.split('-f')
  return `${Number(size).toLocaleString('en-US')} nodes${fanout === undefined ? '' : `, ${fanout} calls per round`}`
}
