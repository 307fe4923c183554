import { HearsayError } from 'hearsay'
import { store } from 'hearsay/plugins'
import type { StudyContext, StudyNetwork } from '../study.ts'
import { type OutageParameter, regionOf } from './outage.ts'

const POLICY = 'read-only-minority'
const TIMEOUT_MS = 120_000
/** How many more rounds the clients write after the whole region has become read-only. */
const READ_ONLY_ROUNDS = 10

/** The result of {@link runMinority}. */
export interface Minority {
  /** The seconds from the partition until every node of the region refused writes. */
  readonly readOnlySeconds: number
  /** The seconds from the end of the partition until the replicas were equal, and every node accepted writes. */
  readonly recoverySeconds: number
  /** The writes during the partition, inside and outside the region. */
  readonly writes: Readonly<Record<'inside' | 'outside', { accepted: number; refused: number }>>
  /** The number of accepted writes that are missing from at least one replica at the end. */
  readonly lost: number
  /** The number of waits that timed out. */
  readonly timeouts: number
}

/** Isolates a region that keeps running. Its nodes find that they have no quorum, and refuse writes until they rejoin. */
export async function runMinority(
  { parameters: { nodes: size, gossipMs, outageHours }, isReal, random }: StudyContext<OutageParameter>,
  net: StudyNetwork,
  regions: readonly string[],
): Promise<Minority> {
  const nodes = await net.createCluster<[ReturnType<typeof store>]>(size, (i) => ({
    region: regions[regionOf(i, size)],
    plugins: [store()],
    partition: { expected: size, policy: POLICY },
    swim: isReal ? { probeIntervalMs: 2 * gossipMs, probeTimeoutMs: gossipMs } : {},
  }))
  const tables = await Promise.all(nodes.map((node) => node.store('table', { codec: 'text', policy: POLICY })))
  const inside = nodes.filter((_, i) => regionOf(i, size) === 2)
  const sides = { inside, outside: nodes.slice(0, -inside.length) }
  let timeouts = 0
  const secondsUntil = async (condition: () => boolean): Promise<number> => {
    const elapsedMs = await net.until(condition, TIMEOUT_MS, 100)
    if (elapsedMs === undefined) timeouts++
    return (elapsedMs ?? TIMEOUT_MS) / 1000
  }
  const mayAllWrite = (): boolean => nodes.every((node) => node.partition?.mayWrite === true)
  await secondsUntil(() => nodes.every((node) => node.partition?.view.members === size) && mayAllWrite())

  const clients = random('minority clients')
  const writes = { inside: { accepted: 0, refused: 0 }, outside: { accepted: 0, refused: 0 } }
  const accepted: string[] = []
  const pending: Promise<void>[] = []
  const write = async (side: keyof typeof sides): Promise<void> => {
    const key = `row/${pending.length}`
    try {
      await tables[nodes.indexOf(clients.pick(sides[side]))]?.set(key, key)
      accepted.push(key)
      writes[side].accepted++
    } catch (error) {
      if (!(error instanceof HearsayError) || error.code !== 'ERR_NO_QUORUM') throw error
      writes[side].refused++
    }
  }
  const heal = net.partition(sides.outside, inside)
  const stopClients = net.setInterval(() => {
    for (const side of ['inside', 'outside'] as const) pending.push(write(side))
  }, gossipMs)
  const readOnlySeconds = await secondsUntil(() => inside.every((node) => node.partition?.mayWrite === false))
  await net.sleep(READ_ONLY_ROUNDS * gossipMs)
  stopClients()
  await Promise.all(pending)
  await net.fastForward(outageHours * 3_600_000)

  heal()
  const recoverySeconds = await secondsUntil(
    () => mayAllWrite() && new Set(tables.map(({ digest }) => digest)).size === 1,
  )
  const lost = accepted.filter((key) => tables.some((table) => table.get(key)?.value !== key)).length
  return { readOnlySeconds, recoverySeconds, writes, lost, timeouts }
}
