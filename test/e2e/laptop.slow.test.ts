import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, describe, expect, it, onTestFinished } from 'vitest'
import { createNode } from '../../packages/hearsay/src/index.ts'
import { TestProcess } from '../support/child-process.ts'
import { freePorts } from '../support/free-ports.ts'
import { builtScript } from '../support/project.ts'
import { waitUntil } from '../support/wait-until.ts'

const children: TestProcess[] = []

function spawn(args: readonly string[], env: Record<string, string> = {}): TestProcess {
  children.push(new TestProcess(process.execPath, [builtScript('test/e2e/laptop-process.js'), ...args], env))
  return children.at(-1) as TestProcess
}

function untilReport(child: TestProcess, report: { alive: number; keys: string[] }): Promise<unknown> {
  const line = JSON.stringify(report)
  return waitUntil(line, () => child.output.endsWith(`${line}\n`), { seen: () => child.output.slice(-500) })
}

async function expectQuietStop(child: TestProcess): Promise<void> {
  child.signal('SIGINT')
  await child.closed
  expect([child.child.exitCode, child.output.replaceAll(/^\{.*\n/gm, '')]).toEqual([0, ''])
}

const freeAddress = async (): Promise<string> => `127.0.0.1:${(await freePorts(6))[0]}`

afterEach(() => Promise.all(children.splice(0).map((child) => child.kill())))

describe('a node without seeds', () => {
  // regression: second-process-with-defaults-fails
  it('starts beside another one, and does not meet it', async () => {
    await using first = await createNode()
    await using second = await createNode()
    await Promise.all([first.ready(), second.ready()])
    expect([first.members().length, second.members().length]).toEqual([1, 1])
  })

  // regression: every-dev-restart-waits-two-seconds
  it('has started its cluster at once on a fixed loopback port, unless it has left members behind', async () => {
    const bind = await freeAddress()
    const isWaiting = async (): Promise<boolean> => {
      await using node = await createNode({ bind })
      return node.bootstrap()
    }
    expect([await isWaiting(), await isWaiting()]).toEqual([false, false])
    const seed = await createNode({ bind })
    const member = await createNode({ bind: '127.0.0.1:0', join: bind })
    await waitUntil('it has a member', () => seed.members().length === 2)
    await Promise.all([seed.close(), member.close()])
    expect(await isWaiting()).toBe(true)
  })

  it('waits for its members, although another cluster has used its port meanwhile', async () => {
    const bind = await freeAddress()
    const seed = await createNode({ bind })
    await using member = await createNode({ bind: '127.0.0.1:0', join: bind })
    await waitUntil('it has a member', () => seed.member(member.name) !== undefined)
    await seed.leave()
    const stranger = await createNode({ bind, label: 'other' })
    await stranger.ready()
    await Promise.all([stranger.close(), member.close()])
    await using restarted = await createNode({ bind })
    expect(restarted.bootstrap()).toBe(true)
  })

  it('stops quietly on Ctrl-C, although its map has keys', async () => {
    const child = spawn(['shop'])
    await untilReport(child, { alive: 1, keys: ['shop in 1'] })
    await expectQuietStop(child)
  })
})

it.for([false, true])('a map outlasts a closed terminal, and a start that fails (with seeds: %s)', async (hasSeeds) => {
  const seed = await freeAddress()
  const seeds = hasSeeds && { HEARSAY_BIND: seed, HEARSAY_JOIN: seed }
  const env = { HEARSAY_DATA_DIR: mkdtempSync(join(tmpdir(), 'hearsay-laptop-')), ...seeds }
  onTestFinished(() => rmSync(env.HEARSAY_DATA_DIR, { recursive: true }))
  const first = spawn(['first'], env)
  await untilReport(first, { alive: 1, keys: ['first in 1'] })
  first.signal('SIGHUP')
  await first.closed
  await spawn(['second', 'failing'], env).closed
  await spawn(['first', 'exiting'], env).closed
  await untilReport(spawn(['third'], env), { alive: 1, keys: ['first in 1', 'third in 1'] })
})

it('two applications under PM2 stay apart, although they have one name', async () => {
  const apps = ['shop', 'shop', 'blog'].map((app, id) => spawn([app], { pm_id: `${id}`, name: 'index', pm_cwd: app }))
  await untilReport(apps[0] as TestProcess, { alive: 2, keys: ['shop in 1'] })
  await untilReport(apps[2] as TestProcess, { alive: 1, keys: ['blog in 1'] })
})

it('a publisher stops quietly after its only subscriber was killed', async () => {
  const seed = await freeAddress()
  const [publisher, subscriber] = [0, 1].map(() =>
    spawn(['shop', 'publisher'], { HEARSAY_BIND: seed, HEARSAY_JOIN: seed }),
  ) as [TestProcess, TestProcess]
  for (const child of [publisher, subscriber]) await untilReport(child, { alive: 2, keys: [] })
  await subscriber.kill()
  await untilReport(publisher, { alive: 1, keys: [] })
  await expectQuietStop(publisher)
})

describe('two applications with workers on one host', () => {
  // regression: two-apps-on-one-host-merge-silently
  it.for([false, true])('stay apart, also through a reload (with the same bind: %s)', async (hasBind) => {
    const env = hasBind ? { HEARSAY_BIND: await freeAddress() } : {}
    const [shop, blog] = [spawn(['shop', 'primary'], env), spawn(['blog', 'primary'], env)]
    await untilReport(shop, { alive: 2, keys: ['shop in 1'] })
    await untilReport(blog, { alive: 2, keys: ['blog in 1'] })
    shop.signal('SIGHUP')
    await untilReport(shop, { alive: 1, keys: ['shop in 1', 'shop in 2'] })
    await untilReport(blog, { alive: 2, keys: ['blog in 1'] })
    await expectQuietStop(blog)
  })
})

describe('another program at the address of a seed', () => {
  async function listen(respond: (request: Buffer) => Uint8Array | string): Promise<string> {
    const address = await freeAddress()
    const server = createServer((socket) =>
      socket.on('error', () => {}).on('data', (data: Buffer) => socket.write(respond(data))),
    )
    onTestFinished(() => void server.close())
    await new Promise<void>((resolve) => server.listen(Number(address.split(':')[1]), '127.0.0.1', resolve))
    return address
  }

  it('is not taken for the node itself if it echoes', async () => {
    await using node = await createNode({ bind: '127.0.0.1:0', join: await listen((request) => request) })
    await node.seedsTried
    expect(node.findings()).toMatchObject([{ code: 'ERR_NO_SEED', message: expect.stringContaining('request back') }])
  })

  it('does not keep the other seeds from starting a cluster', async () => {
    const [bind, web] = [await freeAddress(), await listen(() => 'HTTP/1.1 400 Bad Request\r\n\r\n')]
    await using node = await createNode({ bind, join: [bind, web], key: new Uint8Array(16) })
    await node.seedsTried
    expect(node.findings()).toEqual([])
  })
})
