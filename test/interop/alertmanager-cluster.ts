import { setTimeout as sleep } from 'node:timers/promises'
import { freePorts } from '../support/free-ports.ts'
import { waitUntil } from '../support/wait-until.ts'
import type { Report } from '../verify/check.ts'
import { Alertmanager } from './alertmanager.ts'
import { HearsayInteropAgent } from './hearsay-interop-agent.ts'

const TIMEOUT_MS = 60_000
const SILENCE_RETRY_MS = 15_000

/** Two real Alertmanagers and a hearsay agent that speaks plain memberlist. */
export class AlertmanagerCluster {
  readonly first: Alertmanager
  readonly second: Alertmanager
  readonly hearsay: HearsayInteropAgent
  readonly #report: Report

  private constructor(first: Alertmanager, second: Alertmanager, hearsay: HearsayInteropAgent, report: Report) {
    this.first = first
    this.second = second
    this.hearsay = hearsay
    this.#report = report
  }

  /** Reserves the ports without starting any process. */
  static async create(program: string, report: Report): Promise<AlertmanagerCluster> {
    const [a, b, c, d, port, httpPort] = (await freePorts(6)) as [number, number, number, number, number, number]
    const first = new Alertmanager({ program, port: a, webPort: b })
    const second = new Alertmanager({ program, port: c, webPort: d, peer: first.address })
    const args = ['--dialect', 'memberlist', '--accrual', 'threshold=8'] // Alertmanager tolerates a higher version
    return new AlertmanagerCluster(
      first,
      second,
      new HearsayInteropAgent({ name: 'hearsay', port, httpPort, args }),
      report,
    )
  }

  /** Starts the Alertmanagers first, so that hearsay joins a working cluster. */
  async start(): Promise<void> {
    await this.first.start()
    await this.second.start()
    await this.hearsay.start(this.first.address)
    await this.#untilConverged('hearsay joined')
  }

  /** Kills and restarts the hearsay agent. */
  async crash(): Promise<void> {
    await this.hearsay.kill()
    await this.#untilPeers('hearsay killed', [this.first.address, this.second.address])
    const noticed = [...this.first.suspected, ...this.second.suspected]
    this.#report.expect(noticed.includes('hearsay'), 'no Alertmanager logged a suspicion of the killed agent')
    await this.hearsay.start(this.second.address)
    await this.#untilConverged('hearsay restarted after a crash')
  }

  /** Makes the hearsay agent leave, which must raise no suspicion, and restarts it. */
  async leave(): Promise<void> {
    const before = this.#suspicions()
    const leaving = this.hearsay.leave()
    await this.#untilPeers('hearsay asked to leave', [this.first.address, this.second.address])
    await leaving
    await this.hearsay.ended()
    this.#report.expect(this.#suspicions() === before, 'an Alertmanager suspected a member that left')
    await this.hearsay.start(this.first.address)
    await this.#untilConverged('hearsay restarted after leaving')
  }

  /** Checks that silences replicate in both directions while hearsay, which ignores them, is a member. */
  async silences(): Promise<void> {
    for (const [from, to] of [
      [this.first, this.second],
      [this.second, this.first],
    ] as const) {
      // Alertmanager gossips a silence only three times, which can all miss its peer. The next full sync takes a minute.
      const ids: string[] = []
      const startedAt = performance.now()
      const isKnown = async (): Promise<boolean> => {
        if (performance.now() - startedAt >= ids.length * SILENCE_RETRY_MS) ids.push(await from.silence('job'))
        return (await to.silences()).some((id) => ids.includes(id))
      }
      const ms = await waitUntil('a silence is known to both', isKnown, { timeoutMs: TIMEOUT_MS })
      this.#report.figure('a silence reaches the other Alertmanager', ms, 'ms')
    }
  }

  /** Checks that no member is suspected during an idle period. */
  async quiet(ms: number, signal: AbortSignal): Promise<void> {
    const before = this.#suspicions()
    const since = performance.now()
    await sleep(ms, undefined, { signal })
    await waitUntil('both have pinged hearsay', async () => (await this.#pings()).every((pings) => pings > 0))
    this.#report.figure('hearsay acks to Alertmanager pings', (await this.#pings()).join(' and '))
    const suspicions = this.#suspicions() - before + this.hearsay.journal.accused('suspected', since).length
    this.#report.figure('quiet', ms / 1000, 's')
    this.#report.expect(suspicions === 0, `${suspicions} suspicions while idle`)
  }

  /**
   * Checks that all three members are present and that none logged an error or dropped input.
   *
   * @param tolerated - Matches the Alertmanager log lines to ignore.
   */
  async expectHealthy(during: string, tolerated?: RegExp): Promise<void> {
    const members = await Promise.all([this.first, this.second].map((am) => am.metric('alertmanager_cluster_members')))
    this.#report.expect(members.join() === '3,3', `${during}: the metrics count ${members.join(' and ')} members`)
    for (const [i, alertmanager] of [this.first, this.second].entries()) {
      const logWarnings = alertmanager.logWarnings.splice(0).filter((line) => tolerated?.test(line) !== true)
      for (const line of logWarnings) this.#report.expect(false, `${during}: Alertmanager ${i + 1}: ${line}`)
    }
    for (const text of this.hearsay.journal.logWarnings(0)) this.#report.expect(false, `${during}: hearsay: ${text}`)
    const dropped = JSON.stringify(await this.hearsay.dropped())
    this.#report.expect(dropped === '{}', `${during}: hearsay dropped input: ${dropped}`)
  }

  async stop(): Promise<void> {
    await Promise.all([this.first, this.second, this.hearsay].map((agent) => agent.kill().catch(() => {})))
  }

  async #untilConverged(label: string): Promise<void> {
    const all = [this.first.address, this.second.address, this.hearsay.address]
    await this.#untilPeers(label, all)
    const sees = async (): Promise<string[]> =>
      (await this.hearsay.agent.members()).filter(({ status }) => status === 'alive').map(({ address }) => address)
    const isConverged = async (): Promise<boolean> => (await sees()).sort().join() === all.sort().join()
    await waitUntil(`${label}: all members are listed`, isConverged, { timeoutMs: TIMEOUT_MS, seen: sees })
  }

  async #untilPeers(label: string, expected: readonly string[]): Promise<void> {
    const sorted = expected.toSorted().join()
    const see = (): Promise<string[][]> => Promise.all([this.first.peers(), this.second.peers()])
    const matches = async (): Promise<boolean> => (await see()).every((peers) => peers.join() === sorted)
    const ms = await waitUntil(label, matches, { timeoutMs: TIMEOUT_MS, seen: see })
    this.#report.figure(`${label}, seen by both Alertmanagers`, ms, 'ms')
  }

  #pings(): Promise<number[]> {
    const series = 'alertmanager_cluster_pings_seconds_count{peer="hearsay"}'
    return Promise.all([this.first.metric(series), this.second.metric(series)])
  }

  #suspicions(): number {
    return this.first.suspected.length + this.second.suspected.length
  }
}
