import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { checkConfig } from '../config/check-config.ts'
import { LiveConfig } from '../config/live-config.ts'
import { loadConfig } from '../config/load-config.ts'
import { type Agent, type AgentOptions, createAgent } from '../index.ts'
import type { AdjustableLogger } from '../log/log-level.ts'
import { checkServiceOptions } from './budget.ts'

const root = mkdtempSync(join(tmpdir(), 'hearsay-limits-'))
afterAll(() => rmSync(root, { recursive: true }))
const newFolder = (): string => mkdtempSync(join(root, 'test-'))

async function start(options: AgentOptions): Promise<Agent> {
  const agent = await createAgent({ name: 'a', bind: '127.0.0.1:0', http: false, ...options })
  onTestFinished(() => agent.close())
  return agent
}

const TTL = { ttlMs: 3_600_000, status: 'passing' } as const
const statusOf = ({ node }: Agent, name: string): string | undefined => node.catalog.view.instances(name)[0]?.status
const tagsOf = (bytes: number): string[] => 'x'.repeat(bytes).match(/.{1,4000}/g) ?? []

const isAccepted = (change: Promise<void>): Promise<boolean> =>
  change.then(
    () => true,
    () => false,
  )

/** Registers with the largest size that is accepted. */
async function largest(register: (bytes: number) => Promise<void>, max: number): Promise<void> {
  let low = 0
  let high = max
  while (high - low > 1) {
    const middle = (low + high) >> 1
    if (await isAccepted(register(middle))) low = middle
    else high = middle
  }
  expect(high).toBeLessThan(max)
}

describe('an accepted service', () => {
  it('turns critical with half a surrogate pair in an output or a reason', async () => {
    const options = { dataDir: newFolder(), services: [{ name: 'web', checks: [TTL] }, { name: 'db' }] }
    const agent = await start(options)
    await agent.services.updateCheck('service:web', 'critical', 'down \ud83d')
    await agent.services.setMaintenance(true, { serviceId: 'db', reason: '\ud83d' })
    expect(agent.node.catalog.view.instances('web')[0]?.checks[0]?.output).toBe('down \ufffd')
    await agent.close()
    const restarted = await start(options)
    expect(['web', 'db'].map((name) => statusOf(restarted, name))).toEqual(['critical', 'critical'])
  })

  it('turns critical and enters maintenance at the size limit, as does the node', async () => {
    const agent = await start({ checks: Array.from({ length: 55 }, (_, id) => ({ ...TTL, id: `${id}`.padEnd(512) })) })
    const { services } = agent
    await largest((bytes) => services.register({ name: 'web', tags: tagsOf(bytes), checks: [TTL] }), 70_000)
    await services.updateCheck('service:web', 'critical', '\0'.repeat(4000))
    expect(statusOf(agent, 'web')).toBe('critical')
    await services.setMaintenance(true, { serviceId: 'web', reason: 'x'.repeat(4000) })
    expect(agent.node.catalog.view.instances('web')[0]?.checks).toHaveLength(2)
    for (let id = 0; id < 100; id++) await services.registerCheck({ ...TTL, id: `more${id}` }).catch(() => {})
    expect(services.check('more99')).toBeUndefined()
    await services.setMaintenance(true)
    expect(agent.node.catalog.view.node('a')?.checks.map(({ id }) => id)).toContain('_node_maintenance')
  })

  it('is restored with its status when the node is full', async () => {
    const tags = Array.from({ length: 10 }, () => '\0'.repeat(1000)) // 6 bytes each in JSON
    const services = Array.from({ length: 277 }, (_, index) => ({ name: `s${index}`, tags }))
    const options = { dataDir: newFolder(), services }
    const agent = await start(options)
    await agent.services.register({ name: 'web', checks: [TTL] })
    for (let [index, bytes] = [0, 60_000]; bytes > 100; index++)
      if (!(await isAccepted(agent.services.register({ name: `more${index}`, tags: tagsOf(bytes) })))) bytes >>= 2
    await agent.services.updateCheck('service:web', 'critical', 'x'.repeat(4000))
    await agent.close()
    const restarted = await start(options)
    expect([statusOf(restarted, 'web'), restarted.services.list().length]).toEqual([
      'critical',
      agent.services.list().length,
    ])
  })

  it('is kept on disk and reported if it no longer fits, and others can still enter maintenance', async () => {
    const dataDir = newFolder()
    const first = await start({ dataDir })
    await first.services.register({ name: 'web', checks: [TTL] })
    await first.services.register({ name: 'small' })
    await first.services.updateCheck('service:web', 'warning')
    await first.close()
    const checks = Array.from({ length: 50 }, () => TTL)
    const services = Array.from({ length: 200 }, (_, index) => ({ name: `s${index}`, checks }))
    const full = await start({ dataDir, services })
    expect(['web', 'small'].map((name) => statusOf(full, name))).toEqual([undefined, 'passing'])
    expect(JSON.stringify(full.status().warnings)).toMatch(/ERR_TOO_LARGE.*web/)
    await full.services.setMaintenance(true, { serviceId: 'small' })
    expect(full.node.findings()).toMatchObject([{ code: 'ERR_TOO_LARGE' }])
    await full.services.reload({ services: [] })
    expect([statusOf(full, 'web'), full.node.findings()]).toEqual(['warning', []])
    await full.close()
    const last = await start({ dataDir })
    expect(['web', 'small'].map((name) => statusOf(last, name))).toEqual(['warning', 'critical'])
  })
})

describe('a configuration', () => {
  const file = join(root, 'hearsay.json')
  const sources = { flags: {}, environment: {}, file }

  it.each([
    [{ services: [{ name: 'web', tags: tagsOf(70_000) }] }, /"web" would take \d+ bytes/],
    [{ services: [{ name: 'web', tags: ['\ud83d'] }] }, /surrogate/],
    [{ nodeMeta: { rack: '\ud83d' } }, /surrogate/],
    [{ acl: { anonymous: ['everything'] } }, /the rule "everything"/],
  ])('is invalid if the agent could not apply it (%#)', async (config, problem) => {
    writeFileSync(file, JSON.stringify(config))
    await expect(loadConfig(sources).then(({ settings }) => checkConfig(settings, file))).rejects.toThrow(problem)
  })

  it('changes no service in a reload if it does not fit beside the registrations of clients', async () => {
    writeFileSync(file, '{}')
    const { config } = await LiveConfig.load(sources)
    const logger = { level: 'info' } as AdjustableLogger
    const reload: AgentOptions['reload'] = (node, target) => config.reload(node, logger, target)
    const agent = await start({ http: '127.0.0.1:0', acl: { anonymous: [] }, reload })
    for (let id = 0; id < 40; id++) await agent.services.registerCheck({ ...TTL, id: `${id}`.padEnd(512) })
    const nodeMeta = Object.fromEntries(Array.from({ length: 64 }, (_, key) => [key, 'x'.repeat(512)]))
    const changes = { tags: { role: 'new' }, acl: { openLoopback: true }, services: [{ name: 'web' }] }
    const state = async (): Promise<unknown[]> => [
      agent.node.tags['role'],
      statusOf(agent, 'web'),
      (await fetch(`http://${agent.httpAddress}/v1/catalog/services`)).status,
    ]
    writeFileSync(file, JSON.stringify({ ...changes, nodeMeta }))
    await expect(agent.reload()).rejects.toMatchObject({ code: 'ERR_BAD_CONFIG', cause: { code: 'ERR_TOO_LARGE' } })
    expect(await state()).toEqual(['new', undefined, 200])
    writeFileSync(file, JSON.stringify(changes))
    await agent.reload()
    expect(await state()).toEqual(['new', 'passing', 200])
  })
})

// regression: heavy-member-catalog
describe('the weight of an agent’s services', () => {
  const many = (length: number, tags: number) =>
    Array.from({ length }, (_, i) => ({
      name: `s${i}`,
      address: '10.0.0.1',
      port: 80,
      tags: Array<string>(tags).fill('a'),
    }))

  it('allows 10,000 with a check and ten tags, but not any number of tags', () => {
    checkServiceOptions({ services: many(10_000, 10).map((service) => ({ ...service, checks: [TTL] })) })
    expect(() => checkServiceOptions({ services: many(300, 1000) })).toThrow('750000')
  })

  it.each([
    [14_997, 0],
    [187, 1000],
  ])('leaves no trace of one that does not fit beside %i external services', async (count, tags) => {
    const { node, services } = await start({})
    node.catalog.registerNode({ name: 'x', address: 'x', services: many(count, tags) })
    const web = { name: 'web', tags: Array<string>(1000).fill('a') }
    await expect(services.register(web)).rejects.toThrow(/this agent.*750000/)
    expect(services.list()).toEqual([])
    node.catalog.deregisterNode('x')
    await services.register(web)
  })
})
