import type { Alertmanager } from '../../interop/alertmanager.ts'
import { SilenceCluster } from '../../interop/silence-cluster.ts'
import { findPeer, missingPeer } from '../../support/peers.ts'
import { waitUntil } from '../../support/wait-until.ts'
import type { Check, Report } from '../check.ts'

const LIMIT = { timeoutMs: 60_000, everyMs: 200 }
/** How many times all Alertmanagers are replaced. */
const ROUNDS = { small: 1, full: 3 }

/** A hearsay agent preserves the state of an Alertmanager cluster. */
export const check: Check = {
  name: 'silences',
  title:
    'a hearsay agent lists the silences and notifications of real Alertmanagers, and restores them byte for byte after all of them lose their disks',
  smallTimeoutMs: 120_000,
  async run(size, report, signal) {
    const program = findPeer('prometheus-alertmanager')
    if (program === undefined) return report.skip(missingPeer('prometheus-alertmanager'))
    const cluster = await SilenceCluster.start(program)
    try {
      report.progress('a silence and an alert')
      const first = await cluster.fresh()
      const second = await cluster.fresh()
      await expectSilenceListed(cluster, await first.silence('job'), report)
      await expectNotificationListed(cluster, second, report)
      await waitUntil('both have the silence', async () => (await second.silences()).length === 1, LIMIT)
      const details = JSON.stringify(await first.silenceDetails())
      await first.stop()
      const original = await second.stop()
      for (let round = 1; round <= ROUNDS[size]; round++) {
        signal.throwIfAborted()
        report.progress(`with empty disks, ${round}`)
        const fresh = await cluster.fresh()
        const ms = await waitUntil(
          'the new Alertmanager has the silence',
          async () => (await fresh.silences()).length === 1,
          LIMIT,
        )
        report.figure(`a fresh Alertmanager has the silence (${round})`, ms, 'ms')
        report.expect(
          JSON.stringify(await fresh.silenceDetails()) === details,
          'the Alertmanager API returns a different silence',
        )
        const restored = await fresh.stop()
        for (const key of ['sil', 'nfl'] as const) {
          const isEqual = original[key].length > 0 && restored[key].equals(original[key])
          report.expect(isEqual, `${key}: ${restored[key].toString('hex')} instead of ${original[key].toString('hex')}`)
        }
      }
      report.figure('bytes restored', original.sil.length + original.nfl.length)
      const { dropped } = await cluster.hearsay.stats()
      report.expect(Object.keys(dropped).length === 0, `hearsay dropped input: ${JSON.stringify(dropped)}`)
    } finally {
      await cluster.stop()
    }
  },
}

async function expectSilenceListed(cluster: SilenceCluster, id: string, report: Report): Promise<void> {
  await waitUntil('hearsay lists the silence', async () => (await cluster.silences()).length === 1, LIMIT)
  const [silence] = await cluster.silences()
  const matchers = silence?.matchers.map(({ name, operator, value }) => name + operator + value).join()
  report.expect(silence?.id === id && silence.status === 'active', `hearsay lists ${JSON.stringify(silence)}`)
  report.expect(matchers === 'job=x', `hearsay lists the silence for ${matchers}`)
}

async function expectNotificationListed(
  cluster: SilenceCluster,
  alertmanager: Alertmanager,
  report: Report,
): Promise<void> {
  await alertmanager.alert('Down')
  await waitUntil('hearsay lists the notification', async () => (await cluster.alerts()).length === 1, LIMIT)
  const [{ receiver, group, firing } = {}] = await cluster.alerts()
  const entry = `${receiver} ${group} ${firing}`
  report.expect(entry === 'r/webhook/0 {}:{alertname="Down"} 1', `hearsay lists ${entry}`)
}
