import { HearsayError } from 'hearsay'
import { endpointState } from 'hearsay-extras'
import { store } from 'hearsay/plugins'
import type { StudyContext, StudyNetwork } from '../study.ts'
import { type Clock, Database, type GossipNode, type Level, LEVELS, UnavailableError } from './app.ts'

/** The parameters of the outage. */
export type OutageParameter = 'phi' | 'gossipMs' | 'isolatedRounds' | 'outageHours' | 'backlog'

/** All consistency levels, weakest first. */
export const LEVEL_NAMES = Object.keys(LEVELS) as Level[]
const WARM_UP_ROUNDS = 12

/** An attempted write. */
export interface Write {
  readonly key: string
  readonly level: Level
  readonly region: number
  isAcknowledged: boolean
}

/** The result of {@link runOutage}. */
export interface Outage {
  readonly writes: readonly Write[]
  /** The writes that were acknowledged, but are missing from at least one replica at the end. */
  readonly lost: readonly Write[]
  /** The seconds until every surviving node had reported every failed node, per failure detector. */
  readonly detectionSeconds: Readonly<Record<'phi' | 'swim', number>>
  /** How many seconds the replicas took to become equal after the restart. */
  readonly repairSeconds: number
  /** The number of waits that timed out. */
  readonly timeouts: number
}

/** Returns the region of a node. Region 2 has the last 30% of the nodes, and is the region that fails. */
export function regionOf(index: number, nodes: number): number {
  return index >= nodes - Math.round(0.3 * nodes) ? 2 : index % 2
}

/** Isolates a region, cuts its power, restarts it hours later, and then looks for every acknowledged write. */
export async function runOutage(
  { parameters, isReal, random }: StudyContext<OutageParameter>,
  net: StudyNetwork,
  regions: readonly string[],
): Promise<Outage> {
  const { nodes: size, phi, gossipMs, isolatedRounds, outageHours, backlog } = parameters
  const nodes = await net.createCluster(size, (i) => ({
    region: regions[regionOf(i, size)],
    plugins: [store(), endpointState({ periodMs: gossipMs })] as [
      ReturnType<typeof store>,
      ReturnType<typeof endpointState>,
    ],
    broadcasts: false,
    swim: isReal ? { probeIntervalMs: 2 * gossipMs, probeTimeoutMs: gossipMs } : {},
  }))
  // All of the application's timers have the same interval, so one timer drives them. It rests while time is skipped.
  const actions = new Set<() => void>()
  const startTimer = (): (() => void) => net.setInterval(() => [...actions].map((action) => action()), gossipMs)
  const stopTimer = startTimer()
  const clock: Clock = {
    now: () => net.now,
    setInterval(action) {
      actions.add(action)
      return () => actions.delete(action)
    },
  }
  const byRegion = [0, 1, 2].map((region) => nodes.filter((_, i) => regionOf(i, size) === region))
  const open = (node: GossipNode, i: number): Promise<Database> =>
    Database.open(node, clock, { regionSize: byRegion[regionOf(i, size)]?.length ?? 0, phi, gossipMs })
  const databases = await Promise.all(nodes.map(open))
  const failing = byRegion[2] as GossipNode[]
  const survivors = nodes.slice(0, -failing.length)
  const timeoutMs = 120_000 + 5 * phi * gossipMs
  let timeouts = 0
  const waitFor = async (condition: () => boolean): Promise<void> => {
    if ((await net.until(condition, timeoutMs, 100)) === undefined) timeouts++
  }

  const clients = random('clients')
  const writes: Write[] = []
  const pending: Promise<void>[] = []
  /**
   * Writes one row per consistency level in each region, through a random coordinator. Skips regions that have a power
   * outage.
   */
  const writeRows = (): void => {
    for (const [region, local] of byRegion.entries()) {
      for (const level of local[0]?.isClosed === true ? [] : LEVEL_NAMES) {
        const write: Write = { key: `row/${writes.length}`, level, region, isAcknowledged: false }
        const database = databases[nodes.indexOf(clients.pick(local))] as Database
        writes.push(write)
        const acknowledge = (): void => void (write.isAcknowledged = true)
        pending.push(database.write(write.key, write.key, level).then(acknowledge, ignoreRefusal))
      }
    }
  }
  await net.sleep(WARM_UP_ROUNDS * gossipMs)
  await waitFor(() => databases.every((database) => nodes.every(({ name }) => database.isUp(name))))
  const stopClients = clock.setInterval(writeRows, gossipMs)
  await waitFor(() => writes.filter((write) => isProtected(write) && write.isAcknowledged).length >= 3)

  const heal = net.partition(survivors, failing)
  const failedAt = net.now
  const latest = { phi: 0, swim: 0 }
  const record = (detector: keyof typeof latest, member: string): void => {
    if (failing.some(({ name }) => name === member)) latest[detector] = (net.now - failedAt) / 1000
  }
  for (const node of survivors) node.on('fail', ({ name }) => record('swim', name))
  for (const database of databases.slice(0, survivors.length)) database.on('down', (name) => record('phi', name))
  await net.sleep(isolatedRounds * gossipMs)
  for (const node of failing) net.cutPower(node)
  const knowsOfFailure = (node: GossipNode, i: number): boolean =>
    failing.every(({ name }) => node.member(name)?.status === 'failed' && databases[i]?.isUp(name) === false)
  await waitFor(() => survivors.every(knowsOfFailure))
  const detectionSeconds = { ...latest }
  stopClients()
  await Promise.all(pending)

  stopTimer()
  await net.fastForward(outageHours * 3_600_000)
  startTimer()
  const rows = Array.from({ length: backlog }, (_, i) => ({ key: `backlog/${i}`, value: 'x'.repeat(100) }))
  for (let i = 0; i < backlog; i += 500) await databases[0]?.table.batch(rows.slice(i, i + 500))
  const areEqual = (count: number): boolean =>
    new Set(databases.slice(0, count).map(({ table }) => table.digest)).size === 1
  await waitFor(() => areEqual(survivors.length))

  heal()
  const restartedAt = net.now
  for (const [i, node] of nodes.entries()) if (node.isClosed) databases[i] = await open(await net.restart(node), i)
  await waitFor(() => areEqual(size))
  const isLost = ({ key, isAcknowledged }: Write): boolean =>
    isAcknowledged && databases.some(({ table }) => table.get(key)?.value !== key)
  const repairSeconds = (net.now - restartedAt) / 1000
  return { writes, lost: writes.filter(isLost), detectionSeconds, repairSeconds, timeouts }
}

/** Returns whether a write came from the failing region and used the `two-regions` consistency level. */
export function isProtected({ level, region }: Write): boolean {
  return region === 2 && level === 'two-regions'
}

function ignoreRefusal(error: unknown): void {
  const isExpected = error instanceof HearsayError && (error.code === 'ERR_TIMEOUT' || error.code === 'ERR_CLOSED')
  if (!isExpected && !(error instanceof UnavailableError)) throw error
}
