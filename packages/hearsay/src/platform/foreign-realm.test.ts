import { runInNewContext } from 'node:vm'
import { bindError } from 'hearsay-common/node'
import { describe, expect, it } from 'vitest'
import type { NodeHost } from '../host/host.ts'
import { Joiner } from '../node/joiner.ts'
import { virtualNetwork } from '../testing/index.ts'

/** Evaluates an expression in another realm, whose objects fail `instanceof` here, as they can under Jest. */
function foreign<T>(source: string): T {
  return runInNewContext(`(${source})`) as T
}

describe('values from another realm', () => {
  it('are accepted as options, keys and payloads', async () => {
    const net = virtualNetwork()
    const key = foreign<Uint8Array>('new Uint8Array(32)')
    const a = await net.createNode({ name: 'a', key, ...foreign<object>('{ tags: { role: "web" }, serf: {} }') })
    const b = await net.createNode({ name: 'b', key, join: foreign<string[]>('["a"]') })
    await net.settle(b.topic('orders').ready())
    const received: number[][] = []
    const record = ({ payload }: { readonly payload: Uint8Array }): void => void received.push([...payload])
    b.on('event', record).on('query', record).on('broadcast', record)
    const payload = foreign<Uint8Array>('Uint8Array.of(1, 2)')
    a.sendEvent('deploy', payload)
    a.query('load', payload)
    await net.settle(a.broadcast(payload))
    await net.advance(2000)
    expect(received).toEqual(Array.from({ length: 3 }, () => [1, 2]))
    expect(b.member('a')?.tags).toEqual({ role: 'web' })
  })

  it('keep their identity and code as bind errors', () => {
    const error = foreign<Error>('Object.assign(new Error("too many open files"), { code: "EMFILE" })')
    expect(bindError(error, { host: '127.0.0.1', port: 7946 })).toBe(error)
  })

  it('keep their message as DNS errors', async () => {
    const network: Partial<NodeHost['network']> = {
      resolve: () => Promise.reject(foreign<Error>('new Error("ENOTFOUND")')),
    }
    const host: Partial<NodeHost> = { network: network as NodeHost['network'], schedule: () => () => {} }
    const { failed } = await new Joiner(host as NodeHost, () => {}).joinHosts([{ host: 'seed', port: 1 }], {})
    expect(failed).toEqual([{ address: 'seed:1', reason: 'cannot be resolved: ENOTFOUND' }])
  })
})
