import { describe, expect, it } from 'vitest'
import { decodeKeyResponse, encodeKeyRequest } from '../../../packages/hearsay/src/codec/index.ts'
import { signKeyChange } from '../../../packages/hearsay/src/features/keys/authorization.ts'
import type { RotateOptions } from '../../../packages/hearsay/src/features/keys/key-api.ts'
import { KEY_QUERIES } from '../../../packages/hearsay/src/features/keys/key-query-handlers.ts'
import { queryEngine } from '../../../packages/hearsay/src/features/serf/query-engine.ts'
import type { HearsayNode } from '../../../packages/hearsay/src/index.ts'
import type { PluginContext } from '../../../packages/hearsay/src/node/plugin.ts'
import { type VirtualNetwork, virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import { fingerprint } from '../../../packages/hearsay/src/transport/keyring.ts'

const [K1, K2, K3] = [1, 2, 3].map((byte) => Buffer.alloc(32, byte)) as [Buffer, Buffer, Buffer]
const [k1, k2, k3] = [K1, K2, K3].map(fingerprint) as [string, string, string]
const tools = { name: 'tools', setup: (context: PluginContext) => ({ context, engine: context.use(queryEngine()) }) }
type Node = HearsayNode<[typeof tools]>

async function start(strict = true) {
  const net = virtualNetwork({ strict })
  const nodes = await net.createCluster(4, (i) => ({
    name: `n${i}`,
    key: K1,
    keyring: '/ring',
    plugins: [tools] as const,
  }))
  const [a, b, c, attacker] = nodes as [Node, Node, Node, Node]
  const operatorKey = net.operator.privateKey
  /** Signs a change as `authorizeKeyChange()` does. Every member sees the result, so the attacker can replay it. */
  const sign = (operation: 'install' | 'use' | 'remove' | 'rotate', key: Buffer, signer = operatorKey): string => {
    const { host } = a.context
    return signKeyChange(host.crypto, host.wallClock(), {
      operation,
      key,
      ring: a.keys.ring,
      operatorKey: signer,
    })
  }
  /** Sends a request past the checks of `node.keys`, and returns the response. */
  const send = async (to: HearsayNode, operation: string, key: Buffer, authorization = '') => {
    const grant = authorization.split(' ').find((one) => one.startsWith(operation)) ?? ''
    const request = attacker.request(to.name, 'hearsay.keys', `${operation} ${key.toString('base64')} ${grant}`)
    return decodeKeyResponse(await net.settle(request))
  }
  return { net, a, b, c, attacker, operatorKey, sign, send }
}

function rotate(net: VirtualNetwork, node: HearsayNode, options: RotateOptions): Promise<string[]> {
  const collect = async (): Promise<string[]> => {
    const phases: string[] = []
    for await (const { phase } of node.keys.rotate(options)) phases.push(phase)
    return phases
  }
  return net.settle(collect())
}

describe('a key change in strict mode', () => {
  it.each([true, false])("is not obeyed in Serf's queries (strict: %s)", async (strict) => {
    const { net, a, attacker } = await start(strict)
    attacker.engine.sendUnchecked(KEY_QUERIES.install, encodeKeyRequest(K2), {})
    await net.advance(3000)
    expect(a.keys.ring).toEqual(strict ? [k1] : [k1, k2])
  })

  it('names a quarantine that blocks it, on both sides', async () => {
    const { net, a, attacker, operatorKey } = await start()
    a.reputation.quarantine(attacker.name)
    await net.advance(1000)
    await expect(rotate(net, a, { operatorKey })).rejects.toThrow('n3 is separated from this node by a quarantine')
    expect((await net.settle(attacker.keys.list())).errors).toEqual({
      n0: expect.stringContaining('quarantine') as string,
    })
    await net.settle(a.revoke(attacker.name, { operatorKey }))
    expect(a.findings().map(({ code }) => code)).not.toContain('ERR_MEMBER_QUARANTINED')
    expect(await rotate(net, a, { operatorKey })).toContain('used')
  })

  it("needs an operator's signature for that operation and key", async () => {
    const { net, a, b, operatorKey, sign, send } = await start()
    const { privateKey } = net.identity('n3')
    const refused = { code: 'ERR_OPERATOR_KEY', message: expect.stringContaining('operatorKey') as string }
    for (const options of [{}, { operatorKey: privateKey }, { authorization: sign('install', K3) }]) {
      for (const method of ['install', 'use', 'remove'] as const)
        await expect(a.keys[method](K2, options)).rejects.toMatchObject(refused)
      await expect(rotate(net, a, options)).rejects.toMatchObject(refused)
    }
    for (const grant of [
      '',
      sign('install', K2, privateKey),
      sign('install', K3),
      sign('remove', K2).replace('remove', 'install'),
    ])
      expect((await send(b, 'install', K2, grant)).message).toMatch(/requires the signature/)
    expect(await net.settle(a.keys.install(K2, { authorization: sign('install', K2) }))).toMatchObject({
      answered: 4,
      errors: {},
    })
    await net.settle(b.keys.use(k2, { operatorKey }))
    expect(await net.settle(a.keys.list())).toMatchObject({ keys: { [k1]: 4, [k2]: 4 }, primaryKeys: { [k2]: 4 } })
    await net.settle(b.keys.remove(k1, { operatorKey }))
    expect((await net.settle(a.keys.list({ reveal: true }))).keys).toEqual({ [K2.toString('base64')]: 4 })
    expect((await send(b, 'list', K1)).keys).toEqual([k2])
  })

  it('cannot be replayed after a later one, also not after a restart or at a new member', async () => {
    const { net, a, b, operatorKey, sign, send } = await start()
    const install = sign('install', K2)
    await net.settle(a.keys.install(K2, { authorization: install }))
    const use = sign('use', K2)
    await net.settle(a.keys.use(K2, { authorization: use }))
    await net.settle(a.keys.use(K1, { operatorKey }))
    expect((await send(b, 'use', K2, use)).message).toMatch(/later change/)
    await net.settle(a.keys.remove(K2, { operatorKey }))
    const restarted = await net.restart(b)
    const late = await net.createNode({ join: 'n0', key: K1 })
    await net.advance(5000)
    expect((await send(restarted, 'install', K2, install)).message).toMatch(/later change/)
    await net.fastForward(600_000)
    expect((await send(late, 'install', K2, install)).message).toMatch(/expired/)
    expect([restarted.keys.ring, late.keys.ring]).toEqual([[k1], [k1]])
  })

  it('cannot bring back the key of an earlier rotation, or remove the current one', async () => {
    const { net, a, sign, send } = await start()
    const first = sign('rotate', K2)
    expect(await rotate(net, a, { key: K2, authorization: first })).toEqual(['installed', 'used', 'removed'])
    const second = sign('rotate', K3)
    await rotate(net, a, { key: K3, authorization: second })
    const late = await net.createNode({ join: 'n0', key: K3 })
    await net.advance(3000)
    expect((await send(late, 'install', K2, first)).message).toMatch(/does not cover/)
    expect((await send(late, 'remove', K3, second)).message).toMatch(/is the primary key/)
    expect(late.keys.ring).toEqual([k3])
  })

  it('reaches a member that was offline, after a restart of the rotating node', async () => {
    const { net, a, b, c, operatorKey } = await start()
    await c.close()
    await net.until(() => a.member('n2')?.status === 'failed')
    expect(await rotate(net, a, { key: K2, operatorKey })).toEqual(['installed', 'used', 'kept'])
    const restarted = await net.restart(a)
    await net.advance(5000)
    await net.fastForward(3_600_000)
    const returned = await net.restart(c)
    await net.until(() => restarted.keys.retiring === undefined)
    expect([restarted, b, returned].map(({ keys }) => keys.ring)).toEqual([[k2], [k2], [k2]])
  })

  it('is neither sent to a revoked member nor waits for it', async () => {
    const { net, a, b, attacker, operatorKey } = await start()
    await net.settle(a.revoke('n3', { operatorKey }))
    expect(await rotate(net, a, { key: K2, operatorKey })).toEqual(['installed', 'used', 'removed'])
    expect([b.keys.ring, attacker.keys.ring]).toEqual([[k2], [k1]])
    expect((await net.settle(attacker.keys.list())).keys).toEqual({ [k1]: 1 })
  })
})
