import { randomInt, shuffle } from 'hearsay-common'
import { witness } from '../../../packages/hearsay/src/plugins.ts'
import { virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import { pick, randomStream, SECOND } from '../../simulation/whole-node/plan.ts'
import type { RunOutcome } from '../../support/seed.ts'
import { mapViolations } from './checker.ts'
import { type Fault, MapHistory, type MapSetup } from './history.ts'
import { type MapNode, mapPlugins, MapWorkload } from './workload.ts'

/** Some partitions end before a verdict, some during the takeover, and some after the voters have changed. */
const PARTITION_MS = [2500, 7000, 9000, 11_000, 14_000, 25_000]
/** `undefined` starts the next partition at a random moment of the view change that follows the healing. */
const CALM_MS = [0, 0, 300, 2000, undefined, undefined]
const RECOVERY_MS = 180 * SECOND

interface Process {
  readonly node: MapNode
  readonly client: number
  /** Undefined on a witness. */
  readonly workload: MapWorkload | undefined
}

/** Runs partitions in a row, and sometimes then kills all holders of some keys. With three members, one is a witness. */
export async function runPartitions(
  seed: number,
  setup: MapSetup,
  size: number,
): Promise<[RunOutcome, operations: number]> {
  const random = randomStream(seed, 'partitions')
  const latency = pick([0.5, 2, 10], random)
  const net = virtualNetwork({
    seed,
    latency,
    jitterMs: latency,
    checkInvariants: seed % 7 === 0,
  })
  const history = new MapHistory(setup)
  const faults: Fault[] = []
  const problems: string[] = []
  const names = Array.from({ length: size }, (_, i) => `n${i}`)
  const owners = size - (size === 3 ? 1 : randomInt(random, 3))
  let running: Process[] = []
  let minority: readonly Process[] = []
  let isSplit = false

  const isSettled = (side: readonly Process[]): boolean =>
    side.every(({ node, workload }) => {
      const alive = node.members().filter(({ status }) => status !== 'failed')
      const isComplete = side.every((other) => alive.some(({ name }) => name === other.node.name))
      return isComplete && alive.length === side.length && node.quorum.status().hasQuorum && workload?.isReady !== false
    })
  /** Returns whether the condition has held for a second, within `ms`. */
  const lasts = async (condition: () => boolean, ms: number): Promise<boolean> => {
    for (let polls = 0, endAt = net.now + ms; net.now < endAt; await net.sleep(Math.min(250, endAt - net.now)))
      if ((polls = condition() ? polls + 1 : 0) > 4) return true
    return false
  }
  const recover = async (): Promise<void> => {
    if (!(await lasts(() => isSettled(running), RECOVERY_MS))) throw new Error('the members have not recovered')
  }
  /** Waits for a member to notice a change, and then for a part of the view change. */
  const midChange = async (event: 'join' | 'fail'): Promise<void> => {
    const noticed = running.map(({ node }) => new Promise((resolve) => node.once(event, resolve)))
    await Promise.race([Promise.all(noticed.slice(0, 2)), net.sleep(10 * SECOND)])
    await net.sleep(randomInt(random, 400 + 30 * latency))
  }
  const split = async (): Promise<void> => {
    shuffle(running, random)
    // The hardest partition cuts off as many as possible of the members that have the latest writes.
    const isHard = randomInt(random, 2) === 0
    const hasWrites = (process: Process): number => Number(process.client < owners && !minority.includes(process))
    if (isHard) running.sort((a, b) => hasWrites(b) - hasWrites(a))
    const at = isHard ? Math.floor((size - 1) / 2) : 1 + randomInt(random, Math.floor(size / 2))
    const sides = [running.slice(0, at), running.slice(at)] as const
    const heal = net.partition(
      sides[0].map(({ node }) => node),
      sides[1].map(({ node }) => node),
    )
    const ms = pick([...PARTITION_MS, undefined], random)
    const to = net.now + (ms ?? 0)
    const watch = async (side: readonly Process[]): Promise<void> => {
      if (!setup.requireQuorum && (await lasts(() => isSettled(side), ms ?? 0)))
        history.sides.push({ clients: side.map(({ client }) => client), from: net.now, to })
    }
    minority = sides[0]
    isSplit = true
    await Promise.all([ms === undefined ? midChange('fail') : net.sleep(ms), ...sides.map(watch)])
    heal()
    isSplit = false
    const calmMs = pick(CALM_MS, random)
    await (calmMs === undefined ? midChange('join') : net.sleep(calmMs))
  }
  const killHolders = async (): Promise<void> => {
    const from = net.now
    const victims = running.filter(({ client }) => client <= setup.backups)
    running = running.filter((process) => !victims.includes(process))
    for (const { node, workload } of victims) {
      workload?.onKilled()
      net.crash(node)
    }
    await recover()
    // Each victim had its own host, so only an operator can distinguish its crash from a firewall.
    if (setup.requireQuorum) for (const { node } of victims) await running[0]?.node.remove(node.name, { prune: true })
    await lasts(() => running.every(({ workload }) => (workload?.lossAt ?? from) >= from), 35 * SECOND) // silence counts after 30 s
    for (const { client } of victims) faults.push({ kind: 'crash', client, from, to: net.now })
    for (const { node, workload } of running)
      if (workload !== undefined && workload.lossAt < from) problems.push(`${node.name} has not reported a loss`)
  }
  const play = async (): Promise<void> => {
    for (const [client, name] of names.entries()) {
      const weight = client < owners ? 1 : pick(size === 3 ? [undefined] : [0, undefined], random)
      const plugins = weight === undefined ? [witness()] : []
      const node = await net.createNode({
        name,
        join: names,
        plugins: [...mapPlugins(), ...plugins] as ReturnType<typeof mapPlugins>,
      })
      node.on('warning', ({ code, message }) => code === 'ERR_INTERNAL' && problems.push(message))
      net.jumpClock(node, randomInt(random, 3600) * SECOND)
      const options = { weight, retry: () => net.sleep(isSplit ? 200 : 5 + latency) }
      const workload = weight === undefined ? undefined : new MapWorkload(node, history, client, () => net.now, options)
      running.push({ node, client, workload })
    }
    await recover()
    const stop = net.setInterval(() => void pick(running, random).workload?.act(random, 2), 150)
    await net.sleep(3 * SECOND)
    const from = net.now
    for (let left = 2 + randomInt(random, 2); left > 0; left--) await split()
    await net.sleep(6 * SECOND) // for the last verdicts
    await recover()
    faults.push({ kind: 'partition', from, to: net.now })
    await net.sleep(SECOND)
    if (owners > setup.backups + 1 && size > 2 * (setup.backups + 1) && randomInt(random, 4) === 0) {
      await running.find(({ client }) => client === 0)?.workload?.readAll()
      await killHolders()
    }
    stop()
    await net.sleep(SECOND)
    await Promise.all(running.map(async ({ workload }) => workload?.readAll()))
  }
  await net.settle(play(), 4 * RECOVERY_MS).catch((error: unknown) => problems.push(String(error)))
  const [failure] = problems.length > 0 ? problems : mapViolations(history, faults, net.now)
  return [{ nodes: size, faults: faults.length, traceHash: net.traceHash, failure }, history.operations.length]
}
