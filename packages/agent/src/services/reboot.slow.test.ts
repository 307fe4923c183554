import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { NODE_FILES } from 'hearsay-common/node'
import type { Plugin } from 'hearsay/plugin-api'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { freePorts } from '../../../../test/support/free-ports.ts'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { type Agent, type AgentOptions, createAgent, type ServiceDefinition } from '../index.ts'

const host = vi.hoisted(() => ({ boots: 0, isDiskFull: false }))
vi.mock(import('node:fs'), async (load) => {
  const fs = await load()
  const readFileSync = (...args: Parameters<typeof fs.readFileSync>) =>
    args[0] === '/proc/sys/kernel/random/boot_id' ? `${host.boots}` : fs.readFileSync(...args)
  return { ...fs, readFileSync: readFileSync as typeof fs.readFileSync }
})
vi.mock(import('node:fs/promises'), async (load) => {
  const fs = await load()
  const open: typeof fs.open = (path, ...rest) => refuse(String(path)) ?? fs.open(path, ...rest)
  return { ...fs, open }
})

/** Fails the writes to the host's journal while its disk is full. */
function refuse(path: string): Promise<never> | undefined {
  if (!host.isDiskFull || !path.includes(join('b', '.services'))) return undefined
  return Promise.reject(Object.assign(new Error('no space left on device'), { code: 'ENOSPC' }))
}

const NAMES = ['alias', 'http', 'script', 'tcp', 'ttl']
/** A reboot is then faster than failure detection, however busy the machine is. */
const NEVER_FAILS = { probeIntervalMs: 600_000 }

/** An observer, and a host whose application has one passing service for each kind of check. */
async function createHost(options: AgentOptions = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'hearsay-reboot-'))
  const app = createServer((_request, response) => response.end()).listen(0, '127.0.0.1')
  await waitUntil('the application listens', () => app.listening)
  const address = `127.0.0.1:${(app.address() as AddressInfo).port}`
  writeFileSync(join(folder, 'pid'), '')
  const probe = { intervalMs: 100, failuresBeforeCritical: 1000 }
  const services: ServiceDefinition[] = [
    { name: 'alias', checks: [{ aliasService: 'http' }] },
    { name: 'http', checks: [{ http: `http://${address}/`, ...probe }] },
    { name: 'script', checks: [{ args: ['ls', join(folder, 'pid')], ...probe }] },
    { name: 'tcp', checks: [{ tcp: address, ...probe }] },
    { name: 'ttl', checks: [{ ttlMs: 3_600_000 }] },
  ]
  const common = { http: '127.0.0.1:0', insecureHttp: true, tokenDir: folder, restartGraceMs: 600_000, ...options }
  const observer = await createAgent({ ...common, name: 'observer', bind: '127.0.0.1:0', dataDir: join(folder, 'a') })
  const agents = [observer]
  const bind = `127.0.0.1:${(await freePorts(1))[0]}`
  const start = async (more: AgentOptions = {}): Promise<Agent> => {
    const own = { name: 'host', bind, dataDir: join(folder, 'b'), services, scriptChecks: 'local' } as const
    const agent = await createAgent({ ...common, ...own, join: observer.node.address, ...more })
    agents.push(agent)
    return agent
  }
  const stopApp = (): void => {
    app.close().closeAllConnections()
    rmSync(join(folder, 'pid'), { force: true })
  }
  onTestFinished(async () => {
    stopApp()
    await Promise.all(agents.map((agent) => agent.close()))
    rmSync(folder, { recursive: true })
  })
  const { view } = observer.node.catalog
  const passing = (): string[] =>
    view.instancesOn('host').flatMap(({ id, status }) => (status === 'critical' ? [] : id))
  const first = await start()
  await first.services.updateCheck('service:ttl', 'passing')
  await waitUntil('all services pass', () => passing().length === NAMES.length, { seen: passing })

  /** Starts the host's agent again. Returns the services that passed at any time after the observer had its state. */
  const passingAfterStart = async (more?: AgentOptions): Promise<string[]> => {
    const seen = new Set<string>()
    const isNew = (): boolean => view.node('host')?.meta['run'] === 'new'
    view.subscribe(() => isNew() && passing().forEach((id) => seen.add(id)))
    await start({ nodeMeta: { run: 'new' }, ...more })
    await waitUntil('the observer has the new state', isNew)
    return [...seen].sort()
  }
  return { observer, first, start, stopApp, passing, passingAfterStart }
}

// regression: reboot-lists-dead-service
describe('a service that is down is listed as passing only while its last report to a TTL check lasts', () => {
  it('after a reboot that was faster than failure detection', async () => {
    const { observer, first, stopApp, passingAfterStart } = await createHost({ swim: NEVER_FAILS })
    await first.close()
    stopApp()
    host.boots++
    expect(await passingAfterStart()).toEqual([])
    const outputs = (): string => JSON.stringify(observer.node.catalog.view.instances('tcp'))
    await waitUntil('the first result is published', () => /refused/i.test(outputs()), { seen: outputs })
  })

  it('after a reboot of a host without a data directory, whose instances the others still hold', async () => {
    const { observer, first, passingAfterStart } = await createHost({
      swim: NEVER_FAILS,
      strongStore: { embedded: 'observer' },
    })
    const consistent = async (): Promise<unknown> =>
      (await fetch(`http://${observer.httpAddress}/v1/health/service/ttl?consistent`)).json()
    expect(await consistent()).toHaveLength(1)
    await first.leave({ restart: true })
    host.boots++
    expect(await passingAfterStart({ dataDir: undefined, services: [] })).toEqual([])
    await waitUntil('the strong store has the new state', async () => {
      const nodes = await fetch(`http://${observer.httpAddress}/v1/catalog/nodes?consistent&node-meta=run:new`)
      return ((await nodes.json()) as unknown[]).length === 1
    })
    expect(await consistent()).toEqual([])
  })

  it('after a crash for which the host was declared failed, as of a container, which has no boot id', async () => {
    const { first, stopApp, passing, passingAfterStart } = await createHost({ profile: 'local' })
    await first.close()
    stopApp()
    await waitUntil('the host has failed', () => passing().length === 0)
    expect(await passingAfterStart()).toEqual([])
  })

  it('after a stop, from which the host returns to its cluster without a seed', async () => {
    const { first, stopApp, passing, passingAfterStart } = await createHost()
    await first.leave({ restart: true, keepServices: false })
    stopApp()
    await waitUntil('the instances are gone', () => passing().length === 0, { timeoutMs: 30_000 })
    expect(await passingAfterStart({ join: [] })).toEqual(['ttl']) // regression: long-ttl-check-is-critical-after-stop-and-start
  })

  it('after a restart that took longer than the grace period', async () => {
    const { first, stopApp, passing, passingAfterStart } = await createHost({ restartGraceMs: 1 })
    await first.leave({ restart: true })
    stopApp()
    await waitUntil('the instances are gone', () => passing().length === 0)
    expect(await passingAfterStart()).toEqual(['ttl'])
  })
})

describe('a healthy service', () => {
  it.for(['leave', 'crash'])('stays listed through a %s of only its agent', async (kind) => {
    const { observer, first, passing, passingAfterStart } = await createHost({ swim: NEVER_FAILS })
    const counts = new Set<number>()
    observer.node.catalog.view.subscribe(() => counts.add(passing().length))
    await (kind === 'leave' ? first.leave({ restart: true }) : first.close())
    expect([await passingAfterStart(), [...counts]]).toEqual([NAMES, [NAMES.length]])
  })

  it('stays listed through a restart on a full disk, and is saved once there is space', async () => {
    const { first, start } = await createHost({ swim: NEVER_FAILS })
    await first.services.updateCheck('service:ttl', 'critical')
    host.isDiskFull = true
    const openFile = NODE_FILES.open.bind(NODE_FILES)
    const spy = vi.spyOn(NODE_FILES, 'open').mockImplementation((path, flag) => refuse(path) ?? openFile(path, flag))
    onTestFinished(() => {
      host.isDiskFull = false
      spy.mockRestore()
    })
    for (const change of [
      first.services.updateCheck('service:ttl', 'passing'),
      first.services.register({ name: 'unsaved' }),
    ])
      await expect(change).rejects.toMatchObject({ code: 'ERR_OUTCOME_UNKNOWN', cause: { code: 'ERR_DISK_FULL' } })
    await first.leave({ restart: true })
    const second = await start()
    await second.node.ready()
    expect(second.services.checks().map(({ status }) => status)).toEqual(NAMES.map(() => 'passing'))
    host.isDiskFull = false
    await second.services.register({ name: 'written' })
    await second.leave({ restart: true })
    expect((await start()).services.list().map(({ id }) => id)).toEqual([...NAMES, 'unsaved', 'written'])
  })

  // regression: self-check-fails-during-leave
  it('is not failed by a check of the readiness of its leaving agent', async () => {
    const slowLeave: Plugin = {
      name: 'slow-leave',
      setup(context) {
        context.hook('leave', () => sleep(1000))
        return {}
      },
    }
    const { first } = await createHost({ plugins: [slowLeave] as never })
    const http = `http://${first.httpAddress}/v1/hearsay/health/ready`
    await first.services.registerCheck({ name: 'self', http, intervalMs: 100 })
    await waitUntil('the check passes', () => first.services.check('self')?.status === 'passing')
    await first.leave({ restart: true })
    expect(first.services.check('self')?.status).toBe('passing')
  })

  it('is listed again after a reboot once its check has passed', async () => {
    const { first, passing, passingAfterStart } = await createHost({ swim: NEVER_FAILS })
    await first.close()
    host.boots++
    await passingAfterStart()
    await waitUntil('all but the TTL pass', () => passing().sort().join() === 'alias,http,script,tcp', {
      seen: passing,
    })
  })
})
