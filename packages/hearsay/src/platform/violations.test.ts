import type { NodeWarning } from 'hearsay-common'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { rawMessages } from '../../../../test/support/raw-messages.ts'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { invariant } from '../core/invariant.ts'
import type { Plugin } from '../node/plugin.ts'
import { virtualNetwork } from '../testing/index.ts'
import { createNode } from './create-node.ts'
import { createProbes } from './lifecycle/probes.ts'

const VIOLATION = { code: 'ERR_INVARIANT', message: expect.stringContaining('the books balance') }

/** Has an expensive invariant, which `corrupt()` violates, and a cheap one, which `violate()` does. */
const books: Plugin<{ corrupt(): void; violate(): void; run(action: () => void): void }> = {
  name: 'books',
  setup(context) {
    let isBalanced = true
    context.mountLocal(() => ({
      start() {},
      onTimer() {},
      onMessage() {},
      onEvent() {},
      checkInvariants: () => invariant(isBalanced, 'the books balance'),
    }))
    return {
      corrupt: () => context.run(() => void (isBalanced = false)),
      violate: () => context.run(() => invariant(false, 'the books balance')),
      run: (action) => context.run(action),
    }
  },
}

afterEach(() => void vi.restoreAllMocks())

describe('a violated invariant', () => {
  it('stops the node even if the caller swallows the error, and later calls say why', async () => {
    const node = await createNode({ bind: '127.0.0.1:0', plugins: [books] })
    const probes = createProbes(node)
    const warnings: NodeWarning[] = []
    node.on('warning', (warning) => warnings.push(warning))
    expect(() => node.violate()).toThrow(expect.objectContaining(VIOLATION))
    expect(node.isClosed).toBe(true)
    expect(warnings).toMatchObject([VIOLATION])
    expect(() => node.setTags({})).toThrow(expect.objectContaining({ ...VIOLATION, code: 'ERR_CLOSED' }))
    expect(probes.live().status).toBe(503)
    await expect(node.leave()).rejects.toMatchObject({ code: 'ERR_CLOSED', cause: VIOLATION })
  })

  it('is printed if there is no listener', async () => {
    const emitWarning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
    const node = await createNode({ bind: '127.0.0.1:0', plugins: [books] })
    expect(() => node.violate()).toThrow()
    await node.close()
    expect(emitWarning).toHaveBeenCalledWith(VIOLATION.message, expect.objectContaining({ code: 'ERR_INVARIANT' }))
  })

  it('in a message handler ends all input, and looks like a crash to the peers', async () => {
    const options = { bind: '127.0.0.1:0', plugins: [rawMessages()] } as const
    const a = await createNode({ ...options, name: 'a' })
    const b = await createNode({ ...options, name: 'b', join: a.address })
    await b.ready()
    a.raw.onMessage = () => invariant(false, 'the books balance')
    for (const id of [1, 2]) b.raw.send('a', { id })
    await waitUntil('a has failed', () => b.member('a')?.status === 'failed', { timeoutMs: 60_000 })
    expect(a.raw.received).toHaveLength(1)
    await b.close()
  })

  it('does not stop another node whose call has led to it', async () => {
    const [a, b] = await Promise.all([0, 1].map(() => createNode({ bind: '127.0.0.1:0', plugins: [books] })))
    expect(() => a?.run(() => b?.violate())).toThrow()
    expect([a?.isClosed, b?.isClosed]).toEqual([false, true])
    await a?.close()
  })
})

describe('the expensive invariants', () => {
  it('run only if a virtual network asks for them', async () => {
    const advance = async (checkInvariants: boolean): Promise<void> => {
      const net = virtualNetwork({ checkInvariants })
      const node = await net.createNode({ plugins: [books] })
      await net.advance(2000)
      node.corrupt()
      await net.advance(2000)
    }
    await advance(false)
    await expect(advance(true)).rejects.toMatchObject(VIOLATION)
  })

  it('do not change a run', async () => {
    const hashOf = async (checkInvariants: boolean): Promise<string> => {
      const net = virtualNetwork({ checkInvariants, loss: 0.05 })
      const nodes = await net.createCluster(4)
      for (const node of nodes) node.topic('t').on('message', () => {})
      await net.settle(Promise.all(nodes.map((node) => node.topic('t').publish('hello'))))
      await net.advance(20_000)
      return net.traceHash
    }
    expect(await hashOf(true)).toBe(await hashOf(false))
  })
})
