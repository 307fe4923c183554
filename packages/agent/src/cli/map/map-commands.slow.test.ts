import { createNode, type HearsayNode } from 'hearsay'
import { type ShardedMap, type ShardedMapOptions, shardedMap } from 'hearsay/plugins'
import * as v from 'valibot'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { fetchApi } from '../../../../../test/support/fetch-api.ts'
import { runCli } from '../../../../../test/support/run-cli.ts'
import type { ProgramResult } from '../../../../../test/support/run-program.ts'
import { type Agent, createAgent, type MapKeysResponse, type SessionResponse } from '../../index.ts'

const CODECS = {
  carts: 'structured',
  text: 'text',
  bytes: 'bytes',
  ages: v.pipe(v.number(), v.minValue(0)),
  dates: {
    encode: (date: string | Date) => new Date(date).toISOString(),
    decode: (bytes: Uint8Array) => new Date(Buffer.from(bytes).toString()),
  },
}
const USERS = Array.from({ length: 120 }, (_, i) => `user:${i}`)
const nodes: HearsayNode<[ReturnType<typeof shardedMap>]>[] = []
let maps: Record<keyof typeof CODECS, ShardedMap>
let agent: Agent

beforeAll(async () => {
  agent = await createAgent({ name: 'agent', bind: '127.0.0.1:0', http: '127.0.0.1:0' })
  for (const name of ['a', 'b']) {
    const node = await createNode({ name, bind: '127.0.0.1:0', join: agent.node.address, plugins: [shardedMap()] })
    nodes.push(node)
    const open = Object.entries(CODECS).map(([map, codec]) => node.shardedMap(map, { codec } as ShardedMapOptions))
    await Promise.all(open.map((map) => map.ready()))
    maps = Object.fromEntries(open.map((map) => [map.name, map])) as typeof maps
  }
  await Promise.all(USERS.map((key, i) => maps.text.set(key, 'x'.repeat(i))))
  await maps.text.set('a\tb\n\u001b[2J', 'odd', { ttlMs: 7_200_000 })
})

afterAll(async () => {
  await Promise.all([agent, ...nodes].map((one) => one.close()))
})

function run(args: readonly string[], options: Parameters<typeof runCli>[1] = {}): Promise<ProgramResult> {
  return runCli(['map', ...args, '--http', agent.httpAddress ?? ''], options)
}

describe('hearsay map', () => {
  it('lists the maps with the memory that their members report', async () => {
    const bytes = nodes
      .map((node) => (node.stats() as unknown as { rings: { name: string; bytes: number }[] }).rings)
      .map((rings) => rings.find(({ name }) => name === 'map:text')?.bytes ?? 0)
    const [a = 0, b = 0] = bytes
    expect((await run(['ls'])).stdout).toContain(`text\t121\t${a + b}\t2\t${Math.max(a, b)}\t0\n`)
    expect(a).toBeGreaterThan(121 * 200)
  })

  it('lists keys by prefix, escaped, and the largest ones', async () => {
    const { stdout } = await run(['ls', 'text', 'user:', '--keys'])
    expect(stdout.trimEnd().split('\n').sort()).toEqual(USERS.toSorted())
    expect((await run(['ls', 'text', 'a'])).stdout).toMatch(/^a[!-~]+\t3\t7\d{6}\n$/)
    expect((await run(['largest', 'text', '--count', '2'])).stdout).toBe('user:119\t119\t\nuser:118\t118\t\n')
    expect((await run(['largest', 'text', 'user:11'], { isTerminal: true })).stdout).toMatch(
      /user:119 +119 B +no TTL.*11 keys, with 1\.1 KiB of values/s,
    )
  })

  it('writes and reads values through each codec', async () => {
    for (const [name, input, value] of [
      ['carts', '{"items":["tea"]}\n', { items: ['tea'] }],
      ['text', '"not JSON', '"not JSON'],
      ['bytes', 'é', Uint8Array.of(0xc3, 0xa9)],
      ['ages', '7\n', 7],
      ['dates', '"1970-01-01T00:00:01.000Z"\n', new Date(1000)],
    ] as const) {
      expect(await run(['set', name, 'k', input])).toMatchObject({ code: 0, stderr: '' })
      expect(await maps[name].get('k')).toEqual(value)
      expect(await run(['get', name, 'k'])).toMatchObject({ code: 0, stdout: input, stderr: '' })
      expect((await run(['del', name, 'k'])).code).toBe(0)
      expect(await maps[name].get('k')).toBeUndefined()
    }
  })

  it('prints a value that JSON would change in a form that it does not accept back', async () => {
    await maps.carts.set('rich', { at: new Date(0), n: Number.NaN })
    const { stdout } = await run(['get', 'carts', 'rich'])
    expect(stdout).toBe('{ at: 1970-01-01T00:00:00.000Z, n: NaN }\n')
    expect((await run(['set', 'carts', 'rich', stdout])).code).toBe(2)
  })

  it('applies a TTL and a condition, and changes nothing for a bad value', async () => {
    expect((await run(['set', 'ages', 'asha', '30', '--ttl', '2h', '--if', 'absent'])).code).toBe(0)
    const { version = 0, ttlMs } = (await maps.ages.getEntry('asha')) ?? {}
    expect(ttlMs).toBeGreaterThan(7_000_000)
    const shown = await run(['get', 'ages', 'asha'], { isTerminal: true })
    expect(shown.stdout + shown.stderr).toMatch(new RegExp(`2 B, expires in [12] h.*, version ${version}`))
    expect((await run(['set', 'ages', 'asha', '31', '--if', String(version - 1)])).code).toBe(6)
    expect(await run(['set', 'ages', 'asha', '"old"'])).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('schema'),
    })
    expect((await run(['set', 'ages', 'asha', '31', '--if', '0'])).code).toBe(2)
    expect(await maps.ages.getEntry('asha')).toMatchObject({ value: 30, version })
  })

  it('exits with 3 for an unknown map or key', async () => {
    expect(await run(['ls', 'cart'])).toMatchObject({
      code: 3,
      stderr: expect.stringContaining('are: ages, bytes, carts'),
    })
    expect((await run(['get', 'carts', 'nobody'])).code).toBe(3)
  })

  it('works without an agent', async () => {
    const join = ['--join', nodes[0]?.address ?? '']
    expect(await runCli(['map', 'set', 'carts', 'visit', '[1]', ...join])).toMatchObject({ code: 0 })
    expect(await maps.carts.get('visit')).toEqual([1])
    expect(await runCli(['map', 'ls', 'carts', 'v', '--keys', ...join])).toMatchObject({ code: 0, stdout: 'visit\n' })
  })
})

describe('the routes of maps', () => {
  it('page through the sorted keys', async () => {
    const pages: unknown[][] = []
    for (let after: string | null = 'user:'; after !== null; ) {
      const response = await fetchApi(agent, `map/keys?name=text&prefix=user:&limit=40&after=${after}`)
      const page = (await response.json()) as MapKeysResponse
      pages.push(page.keys.map(({ key }) => key))
      after = page.next
    }
    expect([pages.length, pages.flat()]).toEqual([3, USERS.toSorted()])
  })

  it('show a read-only token sizes, but neither keys nor values', async () => {
    const { token } = (await (await fetchApi(agent, 'read-only-token', { method: 'POST' })).json()) as SessionResponse
    const ask = (path: string, method = 'GET'): Promise<Response> =>
      fetch(`http://${agent.httpAddress}/v1/hearsay/${path}`, { method, headers: { authorization: `Bearer ${token}` } })
    expect((await ask('maps')).status).toBe(200)
    expect(await (await ask('map/keys?name=text&sort=size&limit=1')).json()).toMatchObject({
      keys: [{ key: null, bytes: 119 }],
      next: null,
    })
    const refused = ['map/keys?name=text', 'map/keys?name=text&sort=size&prefix=u', 'map/entries?name=text']
    for (const path of [...refused, 'map?name=text&key=user:1']) expect((await ask(path)).status).toBe(403)
    expect((await ask('map/keys?name=text&sort=size&after=u')).status).toBe(400)
    for (const method of ['PUT', 'DELETE']) expect((await ask('map?name=text&key=user:1', method)).status).toBe(403)
  })
})
