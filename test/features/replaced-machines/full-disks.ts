import { randomInt } from 'hearsay-common'
import type { MemoryDisk } from '../../../packages/hearsay/src/testing/index.ts'
import { pick, randomStream } from '../../simulation/whole-node/plan.ts'
import { type Machine, SESSIONS, Site } from './cases-site.ts'

const EVENTS = ['fill', 'fill', 'free', 'start', 'start', 'start', 'leave', 'kill', 'kill', 'restart', 'block'] as const
const PAUSES_MS = [0, 5, 50, 300, 1000, 1500, 3000, 8000] as const
/** With a little room, a small batch fits and the next one fails. */
const FREE_BYTES = [0, 0, 0, 60, 400, 3000] as const
const SPARE_COPIES = ['no', 'an intact', 'a damaged'] as const
const BLOCKS_MS = [1000, 3000, 9000] as const
const WRITE_EVERY_MS = 250

/** A data directory, with the processes that run on it. */
interface Server {
  readonly disk: MemoryDisk
  readonly running: Set<Machine>
  readonly killed: Machine[]
  free: (() => void) | undefined
}

/** What {@link runFullDisks} has done, and the promises that the site has broken. */
export interface FullDisksResult {
  readonly events: readonly string[]
  readonly problems: readonly string[]
}

/**
 * Fills the disks of up to three servers at random, while their processes reload, crash and serve writes. No fault
 * destroys a key, so the site must keep every acknowledged write, report no loss, and serve once the disks have room.
 */
export async function runFullDisks(seed: number): Promise<FullDisksResult> {
  const rng = randomStream(seed, 'full disks')
  const site = await Site.open('disk', pick([1, 2, 2, 3], rng), seed)
  const { net } = site
  const events: string[] = []
  const servers: Server[] = []
  for (const first of [...site.machines]) {
    const disk = net.disk(first.node)
    const spare = pick(SPARE_COPIES, rng)
    const machine = spare === 'no' ? first : await reload(site, first)
    if (spare === 'a damaged') await damageUnusedCopy(site, disk)
    events.push(`server ${servers.length} has ${spare} spare copy`)
    servers.push({ disk, running: new Set([machine]), killed: [], free: undefined })
  }
  const problems: string[] = []
  /** For each key: its last acknowledged value, and the later ones whose outcome is unknown. */
  const possible = new Map(SESSIONS.map((key) => [key, ['signed in']]))
  const writing = new Set<string>()
  let writes = 0

  const write = (): void => {
    const key = pick(SESSIONS, rng)
    const running = servers.flatMap((server) => [...server.running])
    if (running.length === 0 || writing.has(key)) return
    const value = `write ${++writes}`.padEnd(writes, '.') // each write needs more room than the one that it replaces
    writing.add(key)
    possible.get(key)?.push(value)
    pick(running, rng)
      .map.set(key, value)
      .then(
        () => writing.delete(key) && possible.set(key, [value]),
        () => {}, // it may still take effect, so the key gets no further write
      )
  }
  const watch = (server: Server, machine: Machine): void => {
    server.running.add(machine)
    site.listed.add(machine)
    machine.map.on('loss', ({ members }) => problems.push(`${machine.name} reports the loss of ${members.join()}`))
  }
  const play = async (server: Server, event: (typeof EVENTS)[number]): Promise<string | undefined> => {
    const { disk, running, killed } = server
    if (event === 'fill' || event === 'free') {
      const bytes = pick(FREE_BYTES, rng)
      server.free?.()
      server.free = event === 'fill' ? disk.fill(bytes) : undefined
      return event === 'fill' ? `${bytes} bytes` : ''
    }
    if (event === 'start' || event === 'restart') {
      const earlier = event === 'restart' ? killed.pop() : undefined
      if (earlier !== undefined) await site.restart(earlier, disk)
      const machine = earlier ?? (await site.add({ disk }))
      watch(server, machine)
      return machine.name
    }
    if (running.size === 0) return undefined
    const machine = pick([...running], rng)
    if (event === 'block') {
      net.block(machine.node, pick(BLOCKS_MS, rng))
      return machine.name
    }
    running.delete(machine)
    if (event === 'leave') machine.node.leave().catch(() => {})
    else net.crash(machine.node)
    if (event === 'kill') killed.push(machine)
    return machine.name
  }

  for (const server of servers) for (const machine of server.running) watch(server, machine)
  const startedAt = net.now
  events.push(`0 ms: server 0: fill ${await play(servers[0] as Server, 'fill')}`)
  for (let left = 6 + randomInt(rng, 20); left > 0; left--) {
    const server = pick(servers, rng)
    const event = pick(EVENTS, rng)
    const detail = await play(server, event)
    if (detail !== undefined)
      events.push(`${net.now - startedAt} ms: server ${servers.indexOf(server)}: ${event} ${detail}`)
    for (let pauseMs: number = pick(PAUSES_MS, rng); pauseMs > 0; pauseMs -= WRITE_EVERY_MS) {
      write()
      await net.advance(Math.min(pauseMs, WRITE_EVERY_MS))
    }
  }
  for (const server of servers) {
    server.free?.()
    if (server.running.size === 0) await play(server, 'start')
  }
  await net.advance(60_000)
  const { map } = [...(servers[0] as Server).running][0] as Machine
  const read = await net.settle(Promise.allSettled(SESSIONS.map((key) => map.get(key))))
  const wrong = SESSIONS.filter((key, i) => {
    const result = read[i] as PromiseSettledResult<unknown>
    return result.status === 'rejected' || !possible.get(key)?.includes(result.value as string)
  })
  if (wrong.length > 0) problems.push(`${wrong.length} keys are wrong or unavailable, such as ${wrong[0]}`)
  const written = await net.settle(Promise.allSettled(SESSIONS.map((key) => map.set(key, 'signed out'))))
  const failed = written.find((result) => result.status === 'rejected')
  if (failed !== undefined) problems.push(`a write fails: ${(failed.reason as Error).message}`)
  return { events, problems }
}

/** Replaces the only process of a directory by a new one, which it returns. The old one leaves a spare copy. */
export async function reload(site: Site, old: Machine): Promise<Machine> {
  const { net } = site
  const next = await site.add({ disk: net.disk(old.node) })
  await net.advance(2500)
  await net.settle(old.node.leave())
  site.listed.delete(old)
  await net.advance(2000)
  return next
}

/** Cuts a byte off a record of a copy that no process has open. Resolves with a test of whether it has been set aside. */
export async function damageUnusedCopy({ net }: Site, disk: MemoryDisk): Promise<() => boolean> {
  const mount = disk.mount()
  const folder = `/data/maps/${mount.files.listSync('/data/maps').join()}`
  const copies = mount.files.listSync(folder).filter((name) => /^\d+$/.test(name))
  const areLocked = await Promise.all(copies.map((name) => mount.isLocked(`${folder}/${name}`)))
  if (!areLocked.includes(false)) throw new Error('every copy is in use')
  const storage = await mount.openStorage(`${folder}/${copies[areLocked.indexOf(false)]}`, () => {})
  const [[key, record] = ['head', new Uint8Array(2)]] = storage.entries('')
  await net.settle(new Promise<void>((resolve) => storage.write([[key, record.slice(0, -1)]], resolve)))
  await storage.close?.()
  return () => mount.files.listSync(folder).some((name) => name.includes('.damaged-'))
}
