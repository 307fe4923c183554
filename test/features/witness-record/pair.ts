import { setTimeout as sleep } from 'node:timers/promises'
import { sh } from '../../e2e/incidents/site.ts'
import { waitUntil } from '../../support/wait-until.ts'
import type { Site } from '../replaced-machines/real-site.ts'
import type { Worker } from '../replaced-machines/real-worker.ts'
import type { RecordService } from './services.ts'

/** A measured value. The check misses a target if the value exceeds `max`. */
export interface Figure {
  readonly figure: string
  readonly value: number
  readonly unit: string
  readonly max: number
}

const FAILOVER_MS = 10_000
const REFRESH_MS = 10_000
const COUNTED_MS = 40_000
/** How long the outage of the record lasts after a server has reported it. It is longer than any lease. */
const OUTAGE_MS = 10_000

/** The situations of two servers that have a record. */
export class Pair {
  readonly #site: Site
  readonly #service: RecordService
  readonly #label: string
  readonly #workers: readonly [Worker, Worker]

  /** @param workers - The older server comes first. */
  constructor(site: Site, service: RecordService, label: string, workers: readonly [Worker, Worker]) {
    this.#site = site
    this.#service = service
    this.#label = label
    this.#workers = workers
  }

  /** Pulls the cable of each server in turn, and plugs it in again once users have logged out on the other. */
  async loseEither(): Promise<void> {
    const [older, younger] = this.#workers
    await this.#lose('the older server goes silent', older, younger)
    await this.#site.settle()
    await this.#lose('the younger server goes silent', younger, older)
  }

  async countRequests(): Promise<void> {
    const name = `${this.#label}: healthy`
    await this.#site.row(name, async () => {
      const before = this.#service.countRequests()
      const startedAt = performance.now()
      await sleep(COUNTED_MS)
      const value = this.#service.countRequests() - before
      const max = Math.ceil((performance.now() - startedAt) / REFRESH_MS)
      this.#site.visitors.expect(value > 0, 'no server has refreshed the record')
      print({ figure: `${name}: requests to the record in ${COUNTED_MS / 1000} s`, value, unit: '', max })
    })
  }

  /** No request may fail, and the servers must use the record again afterward. */
  async stopService(): Promise<void> {
    await this.#site.row(`${this.#label}: an outage of the record`, async () => {
      const printed = (): string[] => this.#workers.flatMap(({ lines }) => [...lines])
      const recover = await this.#service.fail()
      const isReported = (): boolean => printed().some((line) => /ERR_NO_WITNESS.*: check/.test(line))
      await waitUntil('a server reports the outage', isReported, { timeoutMs: 40_000, seen: printed })
      await sleep(OUTAGE_MS)
      await recover()
      await this.#site.settle()
      await this.#site.settle()
    })
  }

  async #lose(situation: string, silent: Worker, survivor: Worker): Promise<void> {
    const name = `${this.#label}: ${situation}`
    const { visitors } = this.#site
    await this.#site.row(name, async () => {
      visitors.expectNothing(silent)
      silent.machine.unplug()
      const startedAt = performance.now()
      await visitors.verify(survivor) // its calls wait for the quorum
      const value = Math.round(performance.now() - startedAt)
      print({ figure: `${name}: the other serves every session after`, value, unit: 'ms', max: FAILOVER_MS })
      await visitors.untilBusy()
      sh(`ip link set to-${silent.machine.name} master lan`)
      await this.#site.untilServing(silent, 'it serves again after its return', 60_000)
    })
  }
}

function print(figure: Figure): void {
  console.log(JSON.stringify(figure))
}
