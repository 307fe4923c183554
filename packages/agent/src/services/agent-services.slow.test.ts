import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { NodeWarning } from 'hearsay'
import { catalog } from 'hearsay/plugins'
import { virtualNetwork } from 'hearsay/testing'
import { afterAll, afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { AgentServices } from './agent-services.ts'
import type { ServiceOptions } from './api.ts'
import { Journal, readJournal } from './journal.ts'

const root = mkdtempSync(join(tmpdir(), 'hearsay-services-'))
afterAll(() => rmSync(root, { recursive: true }))
let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(root, 'test-'))
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance', 'Date', 'hrtime'] })
})
afterEach(() => {
  vi.useRealTimers()
})

/** Starts a registry on a virtual node. Starting another without closing the first is a restart after `kill -9`. */
async function start(options: ServiceOptions = {}) {
  const node = await virtualNetwork().createNode({ name: 'n1', plugins: [catalog()] })
  const path = join(folder, 'journal')
  const warnings: NodeWarning[] = []
  const log = { debug() {}, info() {}, warn() {}, error() {} }
  const saved = { path, records: await readJournal(path) }
  const services = new AgentServices({
    nodeName: 'n1',
    catalog: node.catalog,
    options,
    log,
    saved,
    warn: (each) => warnings.push(each),
  })
  const { view } = node.catalog
  const history: string[] = []
  view.subscribe((changed) => changed.has('service:web') && history.push(view.instances('web')[0]?.status ?? 'gone'))
  services.restore()
  onTestFinished(() => services.close())
  return { services, view, history, warnings, path, web: () => view.instances('web')[0] }
}

const WEB = { name: 'web', port: 80, checks: [{ ttlMs: 10_000 }] }

describe('TTL checks', () => {
  it('start critical, and expire unless they are updated', async () => {
    const { services, web } = await start({ services: [WEB] })
    expect(web()?.status).toBe('critical')
    for (let beat = 0; beat < 3; beat++) {
      await services.updateCheck('service:web', 'passing', 'ok')
      vi.advanceTimersByTime(9999)
      expect(web()?.status).toBe('passing')
    }
    vi.advanceTimersByTime(1)
    expect(web()?.checks).toMatchObject([
      { status: 'critical', output: 'TTL expired (last output before timeout follows): ok' },
    ])
  })

  it('may last longer than a timer', async () => {
    const { web } = await start({ services: [{ name: 'web', checks: [{ ttlMs: 2 ** 32, status: 'passing' }] }] })
    vi.advanceTimersByTime(2 ** 32 - 1)
    expect(web()?.status).toBe('passing')
    vi.advanceTimersByTime(1)
    expect(web()?.status).toBe('critical')
  })

  it('accept a heartbeat that arrived while the agent was paused', async () => {
    const { services, history } = await start({
      services: [{ name: 'web', checks: [{ ttlMs: 1000, status: 'passing' }] }],
    })
    const paused = vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 30_000)
    vi.advanceTimersByTime(1000)
    paused.mockRestore()
    expect(services.check('service:web')?.status).toBe('passing')
    await services.updateCheck('service:web', 'passing')
    vi.advanceTimersByTime(999)
    expect(history).toEqual(['passing'])
  })
})

describe('publishing', () => {
  it('throttles changes of only the output', async () => {
    const { services, web, history } = await start({ services: [WEB], checkUpdateIntervalMs: 5000 })
    for (const output of ['1', '2', '3']) await services.updateCheck('service:web', 'passing', output)
    expect([web()?.checks[0]?.output, services.check('service:web')?.output]).toEqual(['1', '3'])
    vi.advanceTimersByTime(5000)
    expect(web()?.checks[0]?.output).toBe('3')
    await services.updateCheck('service:web', 'warning', '4')
    expect(history).toEqual(['critical', 'passing', 'passing', 'warning'])
  })

  it('shortens outputs that do not fit, rather than lose a change of status', async () => {
    const { services, web, warnings } = await start()
    await services.register({ name: 'web', checks: Array.from({ length: 20 }, () => ({ ttlMs: 1000 })) })
    await Promise.all(services.checks().map(({ id }) => services.updateCheck(id, 'passing', 'é'.repeat(9000))))
    expect([web()?.status, warnings]).toEqual(['passing', []])
    expect(Buffer.byteLength(services.checks()[0]?.output ?? '')).toBe(4096)
  })

  it('batches the results of many checks, but acknowledges an update only when it is published', async () => {
    const many = Array.from({ length: 200 }, (_, index) => ({
      name: 'web',
      id: `w${index}`,
      checks: [{ ttlMs: 1000 + index, status: 'passing' as const }],
    }))
    const { services, view, history, web } = await start({ services: many })
    for (let ms = 0; ms < 1300; ms++) {
      vi.advanceTimersByTime(1)
      view.nodes()
    }
    expect(view.instances('web').filter(({ status }) => status !== 'critical')).toEqual([])
    expect(history.length).toBeLessThan(30)
    await services.updateCheck('service:w0', 'warning')
    expect(web()?.status).toBe('warning')
  })

  it('changes nothing if the catalog refuses a registration', async () => {
    const { services, web } = await start({ services: [WEB] })
    const before = web()
    const tags = Array.from({ length: 400 }, (_, index) => String(index).padEnd(200))
    await expect(services.register({ name: 'web', tags })).rejects.toMatchObject({
      code: expect.stringMatching(/TOO_LARGE|BAD_OPTION/),
    })
    expect([services.get('web')?.tags, services.checks().length]).toEqual([[], 1])
    expect(web()).toBe(before)
  })

  it('marks a service for replication by its metadata', async () => {
    const { web } = await start({ services: [{ name: 'web', meta: { 'hearsay-replicate': 'true' } }] })
    expect(web()?.replicate).toBe(true)
  })
})

describe('a reload', () => {
  it('keeps the status of unchanged checks, and wakes no watcher', async () => {
    const options = { services: [WEB], checks: [{ name: 'disk', ttlMs: 10_000 }], nodeMeta: { rack: 'a' } }
    const { services, view, web } = await start(options)
    for (const { id } of services.checks()) await services.updateCheck(id, 'passing')
    const { index } = view
    vi.advanceTimersByTime(9000)
    await services.configure(structuredClone(options))
    expect([view.index, web()?.status]).toEqual([index, 'passing'])
    vi.advanceTimersByTime(1000)
    expect(web()?.status).toBe('critical') // the reload was no heartbeat
  })

  it('removes only configured services, and keeps maintenance mode and the checks of clients', async () => {
    const { services } = await start({ services: [WEB, { name: 'old' }] })
    await services.register({ name: 'own' })
    await services.registerCheck({ name: 'extra', serviceId: 'web', ttlMs: 1000 })
    await services.setMaintenance(true, { serviceId: 'web' })
    await services.configure({ services: [{ name: 'web' }] })
    expect(services.list().map(({ id }) => id)).toEqual(['web', 'own'])
    expect(services.checks().map(({ id }) => id)).toEqual(['_service_maintenance:web', 'extra'])
  })
})

describe('automatic deregistration', () => {
  it('needs a minute of uninterrupted failure, and ignores maintenance mode', async () => {
    const { services, web } = await start()
    const service = { name: 'web', checks: [{ ttlMs: 500_000, deregisterCriticalServiceAfterMs: 1 }] }
    await services.register(service)
    vi.advanceTimersByTime(59_000)
    await services.updateCheck('service:web', 'passing')
    await services.setMaintenance(true, { serviceId: 'web' })
    vi.advanceTimersByTime(100_000)
    await services.updateCheck('service:web', 'critical')
    vi.advanceTimersByTime(59_000)
    await services.register(service)
    vi.advanceTimersByTime(59_999)
    expect(web()).toBeDefined()
    vi.advanceTimersByTime(1)
    expect([web(), services.checks()]).toEqual([undefined, []])
  })
})

describe('alias checks', () => {
  it('mirror a service, and are critical while it is missing', async () => {
    const { services, web } = await start({ services: [{ name: 'web', checks: [{ aliasService: 'db' }] }] })
    const after = async (change: Promise<unknown> | undefined): Promise<string> => {
      await change
      vi.advanceTimersByTime(50)
      return `${web()?.status}: ${web()?.checks[0]?.output}`
    }
    expect(await after(undefined)).toBe('critical: Service db could not be found on node n1')
    expect(
      await after(services.register({ name: 'db', checks: [{ name: 'up', ttlMs: 9000, status: 'passing' }] })),
    ).toBe('passing: All checks passing.')
    expect(await after(services.updateCheck('service:db', 'warning', 'slow'))).toBe(
      'warning: Aliased check "up" failing: slow',
    )
    expect(await after(services.deregister('db'))).toMatch(/^critical/)
  })

  it('of the node do not keep each other critical', async () => {
    const checks = ['a', 'b'].map((name) => ({ name, aliasService: 'web' }))
    const { web } = await start({ services: [{ name: 'web' }], checks })
    vi.advanceTimersByTime(50)
    expect(web()?.status).toBe('passing')
  })
})

describe('a restart', () => {
  it('restores registrations, statuses and maintenance mode without a flap', async () => {
    const options = { checks: [{ name: 'disk', ttlMs: 10_000 }] }
    const first = await start(options)
    await first.services.register(WEB)
    for (const name of ['db', 'gone']) await first.services.register({ name })
    await first.services.deregister('gone')
    await first.services.setMaintenance(true, { serviceId: 'db', reason: 'backup' })
    for (const id of ['disk', 'service:web']) await first.services.updateCheck(id, 'passing', 'ok')
    const second = await start(options)
    expect([second.services.list(), second.services.checks()]).toEqual([first.services.list(), first.services.checks()])
    expect(new Set(second.history)).toEqual(new Set(['passing']))
  })

  it('does not revive a TTL that ended, even if the agent restarts repeatedly', async () => {
    let agent = await start({ services: [WEB] })
    await agent.services.updateCheck('service:web', 'passing')
    for (const status of ['passing', 'critical']) {
      await agent.services.close()
      vi.advanceTimersByTime(6000)
      agent = await start({ services: [WEB] })
      expect(agent.history).toEqual([status])
    }
  })

  it.for([
    { stepMs: -3_600_000, downMs: 11_000, status: 'critical' },
    { stepMs: 3_600_000, downMs: 1000, status: 'passing' },
  ])('measures a TTL without the clock, which was set by $stepMs ms', async ({ stepMs, downMs, status }) => {
    const first = await start({ services: [WEB] })
    await first.services.updateCheck('service:web', 'passing')
    await first.services.close()
    vi.advanceTimersByTime(downMs)
    vi.setSystemTime(Date.now() + stepMs)
    expect((await start({ services: [WEB] })).history).toEqual([status])
  })

  it('does not run the scripts of clients once they are disallowed', async () => {
    const first = await start({ scriptChecks: 'all' })
    await first.services.register({ name: 'web', checks: [{ args: ['true'], intervalMs: 1000, status: 'passing' }] })
    const { web, services } = await start({ scriptChecks: 'local' })
    expect(web()?.checks).toMatchObject([{ status: 'critical', output: 'Script checks are disabled on this agent' }])
    await expect(services.registerCheck({ name: 'x', args: ['true'], intervalMs: 1 })).rejects.toMatchObject({
      code: 'ERR_UNSUPPORTED',
    })
  })

  it('ignores a torn last line, and refuses a file that is damaged elsewhere', async () => {
    const { services, path } = await start()
    await services.register({ name: 'a' })
    appendFileSync(path, '{"service/b":{"na')
    await (await start()).services.register({ name: 'c' })
    expect((await start()).services.list().map(({ id }) => id)).toEqual(['a', 'c'])
    writeFileSync(path, `#${readFileSync(path, 'utf8')}`)
    await expect(start()).rejects.toThrow(/line 1 of .* is damaged/)
    for (const bytes of [readFileSync(path).fill(0), '']) {
      writeFileSync(path, bytes)
      await expect(start()).rejects.toThrow(/line 1 of .* is damaged/)
    }
  })

  it('does not renew a long TTL', async () => {
    const options = { services: [{ name: 'web', checks: [{ ttlMs: 100_000 }] }] }
    const first = await start(options)
    await first.services.updateCheck('service:web', 'passing')
    await first.services.close()
    vi.advanceTimersByTime(90_000)
    const { history } = await start(options)
    await vi.advanceTimersByTimeAsync(26_000)
    expect(history).toEqual(['passing', 'critical'])
  })

  it('keeps the file small', async () => {
    const path = join(folder, 'big')
    const journal = new Journal(path, new Map(), () => {})
    for (let round = 0; round < 20; round++) {
      journal.set('key', String(round).padEnd(200_000))
      await journal.flushed()
    }
    expect(statSync(path).size).toBeLessThan(2_000_000)
    expect(await readJournal(path)).toEqual(new Map([['key', '19'.padEnd(200_000)]]))
  })

  it('reports a failed write, and saves the change when the disk is back', async () => {
    const { services, path, warnings } = await start()
    await services.register({ name: 'a' })
    renameSync(path, `${path}.old`)
    mkdirSync(path)
    for (let attempt = 0; attempt < 2; attempt++)
      await expect(services.register({ name: 'b' })).rejects.toThrow(/may not survive a restart/)
    expect(warnings[0]?.code).toBe('ERR_FILE')
    rmSync(path, { recursive: true })
    vi.advanceTimersByTime(2000)
    await vi.waitFor(async () => expect([...(await readJournal(path)).keys()]).toEqual(['service/a', 'service/b']), {
      timeout: 30_000,
    })
  })
})

describe('bad arguments', () => {
  it.each<[string, (services: AgentServices) => Promise<unknown>, RegExp]>([
    ['no definition', (each) => each.register(undefined as never), /Missing service name/],
    ['a misspelled field', (each) => each.register({ name: 'a', prot: 1 } as never), /did you mean "port"/],
    ['a bad port', (each) => each.register({ name: 'a', port: 70_000 }), /port: must be at most 65535/],
    [
      'two types',
      (each) => each.registerCheck({ name: 'a', tcp: 'a:1', http: 'http://a', intervalMs: 1 }),
      /both types/,
    ],
    ['a bad URL', (each) => each.registerCheck({ name: 'a', http: 'file:///etc/passwd', intervalMs: 1 }), /URL/],
    [
      'a bad header',
      (each) => each.registerCheck({ name: 'a', http: 'http://a', headers: { a: ['\r\n'] }, intervalMs: 1 }),
      /header/,
    ],
    ['a reserved id', (each) => each.registerCheck({ name: 'serfHealth', ttlMs: 1 }), /reserved/],
    [
      'a repeated id',
      (each) => each.register({ name: 'a', checks: [1, 2].map(() => ({ id: 'x', ttlMs: 1 })) }),
      /two checks/,
    ],
    ['an unknown service', (each) => each.registerCheck({ name: 'a', serviceId: 'x', ttlMs: 1 }), /does not exist/],
    [
      'a huge check',
      (each) =>
        each.registerCheck({ name: 'a', http: 'http://a', intervalMs: 1000, headers: { a: ['x'.repeat(20_000)] } }),
      /16 KiB/,
    ],
    ['a bad status', (each) => each.updateCheck('a', 'fine' as never), /Invalid check status/],
    ['a number as an id', (each) => each.deregister(1 as never), /string/],
    ['no flag', (each) => each.setMaintenance({} as never), /true or false/],
    [
      'a configured script',
      (each) => each.configure({ checks: [{ name: 'a', args: ['x'], intervalMs: 1 }] }),
      /scriptChecks/,
    ],
  ])('%s is refused', async (_name, call, message) => {
    const { services } = await start()
    await expect(call(services)).rejects.toThrow(message)
    expect([services.list(), services.checks()]).toEqual([[], []])
  })
})
