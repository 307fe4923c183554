import { describe, expect, it } from 'vitest'
import { evidenceAttacker } from '../../../../../test/simulation/byzantine/evidence.ts'
import { encodeStatements } from './protocol/proof.ts'
import { virtualNetwork } from '../../testing/index.ts'

describe('the evidence plugin', () => {
  it('mounts no protocol without strict mode, and rejects what needs an operator', async () => {
    const net = virtualNetwork()
    const node = await net.createNode({ key: new Uint8Array(32) })
    const operator = { operatorKey: net.operator.privateKey }
    expect(node.protocols().filter(({ name }) => name === 'evidence' || name === 'audit')).toEqual([])
    expect([node.proofs(), node.revocations(), node.publicKeys()]).toEqual([[], [], {}])
    await expect(node.revoke(node.name, operator)).rejects.toMatchObject({ code: 'ERR_UNSUPPORTED' })
    await expect(node.keys.install(new Uint8Array(16), operator)).rejects.toMatchObject({ code: 'ERR_BAD_OPTION' })
  })

  it('accepts no proof that is truncated or has one byte changed', async () => {
    const net = virtualNetwork({ strict: true })
    const node = await net.createNode({ name: 'a' })
    const { evidenceAttack: attack } = await net.createNode({ join: 'a', plugins: [evidenceAttacker] })
    await net.advance(1000)
    const proof = encodeStatements([attack.sign('topic:t', 1, 'x'), attack.sign('topic:t', 1, 'y')])
    // Only the second statement is damaged. Otherwise the node would find the two intact halves, and join them itself.
    for (const [at, byte] of [...proof.entries()].slice(proof.length / 2)) {
      const items = [proof.slice(0, at), proof.with(at, byte ^ 0x81)]
      for (const send of [attack.sendEvidence, attack.sendAudit]) send({ tag: 2, items })
      await net.advance(1)
    }
    await net.advance(1000)
    expect(node.proofs().map(({ text }) => text)).toEqual([])
    attack.sendEvidence({ tag: 2, items: [proof] })
    await net.until(() => node.proofs().length === 1)
  })
})

describe('a revocation', () => {
  async function start() {
    const net = virtualNetwork({ strict: true })
    const a = await net.createNode({ name: 'a' })
    const b = await net.createNode({ name: 'b', join: 'a' })
    const m = await net.createNode({ name: 'm', join: 'a' })
    await net.advance(3000)
    await net.settle(m.leave())
    return { net, a, b, signed: { operatorKey: net.operator.privateKey } }
  }

  it('is with another member when leave() resolves, and the last member reports it', async () => {
    const { net, a, b, signed } = await start()
    void a.revoke('m', signed)
    expect(await net.settle(a.leave())).toEqual({ unconfirmed: [] })
    expect(b.revocations()).toMatchObject([{ name: 'm' }])
    const { unconfirmed } = await net.settle(b.leave())
    expect(unconfirmed).toMatchObject([{ kind: 'revocations', reason: 'no-peer', isOnDisk: false }])
  })

  it('survives a restart of all members in the data directory', async () => {
    const net = virtualNetwork({ strict: true })
    const a = await net.createNode({ name: 'a', dataDir: '/data' })
    await net.createNode({ name: 'm', join: 'a' })
    await net.advance(3000)
    await net.settle(a.revoke('m', { operatorKey: net.operator.privateKey }))
    net.crash(a)
    expect((await net.restart(a)).revocations()).toHaveLength(1)
  })

  it('is reported by leave() if it cannot reach another member', async () => {
    const { net, a, b, signed } = await start()
    net.drop('tcp')
    await net.settle(a.revoke('m', signed))
    const { unconfirmed } = await net.settle(a.leave())
    expect([unconfirmed, b.revocations()]).toMatchObject([[{ kind: 'revocations' }], []])
  })

  it('is not accepted from a leaving member without the signature of an operator', async () => {
    const { net, a, b } = await start()
    await expect(net.settle(a.request('b', 'hearsay.revocations', new Uint8Array(128)))).rejects.toThrow(/cannot/)
    expect(b.revocations()).toEqual([])
  })

  it("is refused for an operator's key, and its error never shows a private key", async () => {
    const { net, a, signed } = await start()
    await expect(a.revoke(net.operator.publicKey, signed)).rejects.toThrow(/remove it from strict.operators/)
    const { message } = (await a.revoke(` ${signed.operatorKey}`, signed).catch((error: unknown) => error)) as Error
    expect(message).not.toContain(signed.operatorKey)
  })
})
