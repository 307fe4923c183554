import { LAYOUTS, loseMachine } from '../../simulation/deployments/small-clusters.ts'
import type { Check } from '../check.ts'

const SEEDS = { small: 1, full: 6 }
const MAX_WAIT_MS = 7000

// regression: losing-one-of-two-hosts-stalls-sessions
/** Silences each machine of every small layout in turn, also 10 seconds after a deploy. */
export const check: Check = {
  name: 'silent-machine',
  title: 'with two to six members on two or three machines, no write waits over 7 s for a silent machine',
  async run(size, report, signal) {
    let seed = 0
    for (const layout of LAYOUTS) {
      const name = `${layout.join(' + ')} workers`
      const waits: number[] = []
      report.progress(name)
      for (let i = 0; i < 2 * SEEDS[size] && !signal.aborted; i++)
        for (const victim of layout.keys()) waits.push(await loseMachine(layout, victim, i % 2 === 1, ++seed))
      const worstMs = Math.max(...waits)
      report.figure(`${name}: longest wait`, worstMs / 1000, 's')
      report.expect(worstMs <= MAX_WAIT_MS, `${name}: the writes have waited ${waits.map(Math.round).join(', ')} ms`)
    }
  },
}
