import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { virtualNetwork } from '../../testing/index.ts'
import type { HostPort } from '../address.ts'
import type { NodeWarning } from '../api.ts'
import { findSeeds } from './find-seeds.ts'
import { isHost, parseSeed } from './parse-seed.ts'
import { ProgramSource } from './program-source.ts'

const folder = mkdtempSync(join(tmpdir(), 'hearsay-discovery-'))
const path = join(folder, 'seeds')
afterAll(() => rmSync(folder, { recursive: true }))

async function find(...seeds: string[]): Promise<{ found: readonly HostPort[]; warnings: string[] }> {
  const warnings: string[] = []
  const warn = ({ message }: NodeWarning): void => void warnings.push(message.replaceAll(folder, ''))
  const parsed = seeds.map((seed) => parseSeed(seed, 7946))
  return { found: await findSeeds(parsed, warn), warnings }
}

describe('a seed', () => {
  it('is an address, or somewhere to look; a host may have the name of either', () => {
    for (const text of ['10.0.0.1', 'file:7946', 'exec:80', 'a/srv:1']) expect(isHost(parseSeed(text, 1))).toBe(true)
    for (const text of ['srv:_a._tcp.b', 'file:/a', 'exec:a b']) expect(isHost(parseSeed(text, 1))).toBe(false)
    expect(() => parseSeed('fiel:/etc/members', 1)).toThrow('is not an address')
    expect(() => parseSeed('exec:a | b', 1)).toThrow('is for a shell')
  })

  it('in a file is read each time', async () => {
    writeFileSync(path, '# ours\n10.0.0.1\n\n  web-2:7000 # the other one\n')
    const { found } = await find('10.0.0.9', `file:${path}`)
    expect(found).toEqual([
      { host: '10.0.0.9', port: 7946 },
      { host: '10.0.0.1', port: 7946 },
      { host: 'web-2', port: 7000 },
    ])
    writeFileSync(path, '')
    expect((await find(`file:${path}`)).found).toEqual([])
  })

  it('may be named by a program', async () => {
    expect((await find(`exec:printf '10.0.0.1\\n10.0.0.2:%s\\n' 80`)).found).toEqual([
      { host: '10.0.0.1', port: 7946 },
      { host: '10.0.0.2', port: 80 },
    ])
  })

  it('that cannot be found is told with what to do, and does not keep others from being found', async () => {
    writeFileSync(path, '10.0.0.1\nnot an address')
    const bad = [
      `file:${path}`,
      `file:${folder}`,
      'file:/no/such',
      'exec:/no/such',
      `exec:sh -c "echo why >&2; exit 3"`,
    ]
    const { found, warnings } = await find(...bad, '10.0.0.9')
    expect(found).toEqual([{ host: '10.0.0.9', port: 7946 }])
    expect(warnings.toSorted()).toEqual([
      expect.stringMatching(
        /^exec:\/no\/such names no members to join: no-start.*ENOENT.*; it must print one HOST:PORT/,
      ),
      'exec:sh names no members to join: exit, exit code 3: why; it must print one HOST:PORT a line, and exit with 0',
      expect.stringMatching(/^file: names no members to join: it is no file; write one HOST:PORT a line$/),
      expect.stringMatching(/^file:\/no\/such names no members to join: ENOENT/),
      expect.stringMatching(/^file:\/seeds names no members to join: "not an address" is not an address/),
    ])
    await expect(new ProgramSource('sleep 60', 1, 50).find()).rejects.toThrow('it took more than 50 ms')
  })

  it('is looked for again until there is one', async () => {
    const net = virtualNetwork()
    const first = await net.createNode({ name: 'first' })
    const node = await net.createNode({ name: 'node', join: `file:${path}.later` })
    const codes: string[] = []
    node.on('warning', ({ code }) => codes.push(code))
    await net.advance(2000)
    expect([node.members().length, codes]).toEqual([1, ['ERR_DISCOVERY']])
    writeFileSync(`${path}.later`, first.address)
    await net.settle(node.ready)
    expect(node.members()).toHaveLength(2)
  })
})
