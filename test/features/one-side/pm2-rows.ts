/** The situations of one and two machines, for real processes. A is the older machine. */
import { setTimeout as sleep } from 'node:timers/promises'
import { cutLinks, type Server } from '../../interop/two-servers/server.ts'
import { HEARSAY } from '../../support/project.ts'
import type { Site } from './pm2-site.ts'

/** The groups of rows that share their machines. */
export type SiteName = 'sample' | 'ordinary faults' | 'silence' | 'one machine and a witness'

const KEY = Buffer.alloc(32, 1).toString('base64')
/** Longer than a lease, and than the verdict on a silent member. */
const OUTAGE_MS = 8000

const label = (site: Site, server: Server): string => (server === site.a ? 'A' : 'B')
const otherOf = (site: Site, server: Server): Server => (server === site.a ? site.b : site.a)

/** Keeps a fault up for a while, and then expects that the remaining servers have every write. */
async function outlast({ visitors }: Site, ...serving: Server[]): Promise<void> {
  await sleep(OUTAGE_MS)
  for (const server of serving) await visitors.verify(server)
}

async function oneMachine(site: Site): Promise<void> {
  const { a } = site
  const pause = async (pids?: number[]): Promise<void> => {
    a.signal('SIGSTOP', pids)
    await sleep(OUTAGE_MS)
    a.signal('SIGCONT', pids)
  }
  await site.row('one machine: a worker crashes', [a], async () => {
    a.signal('SIGKILL', a.workers.slice(0, 1))
    await sleep(1000)
  })
  await site.row('one machine: all workers crash', [a], async () => {
    a.signal('SIGKILL', a.workers)
    await sleep(1000)
  })
  await site.row('one machine: the workers restart', [], () => a.deploy())
  await site.row('one machine: a worker pauses', [], () => pause(a.workers.slice(0, 1)))
  await site.row('one machine: it sleeps', [], () => pause())
  await site.row('one machine: the power fails', [a], () => a.cutPower().then(() => site.boot(a)))
}

/** The other machine serves through each of these, whichever is the victim. */
async function ordinaryFaults(site: Site, victim: Server): Promise<void> {
  const other = otherOf(site, victim)
  const name = label(site, victim)
  await site.row(`${name} deploys`, [], () => victim.deploy())
  await site.row(`${name} is in a crash loop`, [victim], async () => {
    victim.install('bad')
    victim.signal('SIGINT', victim.workers) // a reload would wait a minute for a worker that never listens
    await outlast(site, other)
    victim.install('good')
    victim.signal('SIGKILL', victim.workers)
  })
  await site.row(`${name} has a full disk`, [victim], async () => {
    const free = victim.fillDisk()
    await Promise.all([victim.deploy(), outlast(site, other)]) // the new workers cannot create their files
    free()
  })
  await killAll(site, victim)
  await site.row(`${name} reboots`, [victim], async () => {
    await victim.shutDown()
    await outlast(site, other)
    await site.boot(victim)
  })
}

function killAll(site: Site, victim: Server): Promise<void> {
  return site.row(`all workers of ${label(site, victim)} get kill -9`, [victim], async () => {
    victim.signal('SIGKILL')
    await outlast(site, otherOf(site, victim))
    await victim.deploy()
  })
}

function linkDown(site: Site): Promise<void> {
  const { a, b, visitors } = site
  return site.row('the link is down', [b], async () => {
    const repair = cutLinks(a, b)
    visitors.expectRefusal(b)
    await Promise.all([site.untilCutOff(b), outlast(site, a)])
    visitors.expectNothing(b)
    repair()
  })
}

function powerCut(site: Site, name: string, victim: Server): Promise<void> {
  return site.row(name, [victim], async () => {
    await victim.cutPower()
    await outlast(site, otherOf(site, victim))
    await site.boot(victim)
  })
}

/** Cuts the power of A, and waits until B has given up. B may confirm no write until the caller says otherwise. */
async function loseTieBreaker(site: Site): Promise<void> {
  await site.a.cutPower()
  site.visitors.expectRefusal(site.b)
  await site.untilCutOff(site.b)
}

/** Boots one machine, which must wait for the other. */
async function bootInTurn(site: Site, first: Server): Promise<void> {
  site.visitors.expectRefusal(first)
  await site.boot(first)
  await sleep(OUTAGE_MS)
  site.visitors.expect(!(await first.isReady()), `${first.name} is ready without the other machine`)
  site.visitors.expectNothing(first)
  await site.boot(otherOf(site, first))
}

async function silence(site: Site): Promise<void> {
  const { a, b, visitors } = site
  await linkDown(site)
  await site.row('B wakes from a pause', [b], async () => {
    b.signal('SIGSTOP')
    await outlast(site, a)
    b.signal('SIGCONT')
  })
  await site.row('A loses its power, and returns', [a, b], async () => {
    await loseTieBreaker(site)
    visitors.expectNothing(b)
    await site.boot(a)
  })
  await site.row('both lose their power, and A boots first', [a, b], async () => {
    await Promise.all([a.cutPower(), b.cutPower()])
    await bootInTurn(site, a)
  })
  await site.row('B loses its power, and returns with an old disk while A is down', [b], async () => {
    await b.cutPower()
    await outlast(site, a)
    visitors.expectNothing(a)
    await a.cutPower()
    await bootInTurn(site, b)
  })
  await site.row(
    'A loses its power, and B takes over',
    [a, b],
    async () => {
      await loseTieBreaker(site)
      visitors.expectNothing(b)
      await b.run([HEARSAY, 'take-over', '--force'])
      await b.untilReady()
      visitors.expectService(b)
      await visitors.untilBusy() // so that the disk of A is out of date
      await visitors.verify(b)
      await site.boot(a)
    },
    /^web-1: .*have taken over without this one/,
  )
}

async function withWitness(site: Site): Promise<void> {
  const { a, b, third } = site
  await site.row('a witness joins', [], () => site.startWitness())
  await powerCut(site, 'with a witness, A loses its power', a)
  await powerCut(site, 'with a witness, B loses its power', b)
  await site.row('the witness loses its power', [], () => third.cutPower().then(() => outlast(site, a, b)))
}

/** The rows of each site, in their order. */
export const SITES: Readonly<Record<SiteName, (site: Site) => Promise<void>>> = {
  async sample(site) {
    await site.startTwo(KEY)
    await linkDown(site)
  },
  async 'ordinary faults'(site) {
    await site.startTwo(KEY)
    for (const victim of [site.a, site.b]) await ordinaryFaults(site, victim)
  },
  async silence(site) {
    await site.startTwo(KEY)
    await silence(site)
  },
  async 'one machine and a witness'(site) {
    await site.startOne()
    await oneMachine(site)
    await site.startTwo(site.a.key)
    await withWitness(site)
  },
}
