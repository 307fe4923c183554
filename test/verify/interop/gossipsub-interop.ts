import { runGossipSubInterop } from '../../interop/gossipsub/run-gossipsub-interop.ts'
import type { Check } from '../check.ts'

const EACH = { small: 300, full: 10_000 }

/** hearsay's GossipSub and js-libp2p's in one mesh. */
export const check: Check = {
  name: 'gossipsub-interop',
  title: 'hearsay and two js-libp2p GossipSub nodes in one mesh deliver every signed message exactly once',
  smallTimeoutMs: 120_000,
  async run(size, report, signal) {
    const each = EACH[size]
    const { nodes, errors, perSecond, copies } = await runGossipSubInterop(each, signal, (text) =>
      report.progress(text),
    )
    report.figure('messages each way', each)
    for (const { name, expected, received, duplicates } of nodes) {
      report.figure(`received by ${name}`, received)
      report.expect(received === expected, `${name} received ${received} of ${expected} messages`)
      report.expect(duplicates === 0, `${name} received ${duplicates} duplicates`)
    }
    report.figure('throughput', Math.round(perSecond), '/s')
    report.figure('copies per message at hearsay', Math.round(100 * copies) / 100)
    for (const error of errors) report.expect(false, error)
  },
}
