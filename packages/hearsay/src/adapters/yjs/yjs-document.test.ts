import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { clusterOf } from '../../../../../test/support/virtual-cluster.ts'
import { DecodeError, HybridClock, Replica } from '../../protocols/state/index.ts'
import { virtualNetwork } from '../../testing/index.ts'
import { YjsDocument } from './yjs-document.ts'

const clock = new HybridClock(() => 0, { node: 1 })

/** Three copies, of which some have heard of some changes. */
function play(steps: readonly (readonly [who: number, from: number, at: number])[]): Replica<never, YjsDocument>[] {
  const copies = ['a', 'b', 'c'].map((replica) => new Replica(YjsDocument, { replica, clock }))
  for (const [who, from, at] of steps) {
    const copy = copies[who] as (typeof copies)[number]
    const text = copy.value.doc.getText('t')
    const other = copies[from]
    if (other !== undefined) copy.receive(other.encode())
    else if (from < 6) text.insert(at % (text.length + 1), `${who}${at}`)
    else text.delete(0, Math.min(at, text.length))
  }
  return copies as unknown as Replica<never, YjsDocument>[]
}

const histories = fc.array(fc.tuple(fc.nat(2), fc.nat(7), fc.nat(9)), { maxLength: 25 })
const textOf = ({ value }: Pick<Replica<never, YjsDocument>, 'value'>): string => value.doc.getText('t').toJSON()

describe('a document of Yjs', () => {
  it('becomes the same by outlines and what they lack; then outlines are the same too', () => {
    fc.assert(
      fc.property(histories, (steps) => {
        const [a, b] = play(steps) as [Replica<never, YjsDocument>, Replica<never, YjsDocument>]
        const [forA, forB] = [b.since(a.outline()), a.since(b.outline())]
        if (forA !== undefined) a.receive(forA)
        if (forB !== undefined) b.receive(forB)
        expect([textOf(a), a.outline()]).toEqual([textOf(b), b.outline()])
        expect(a.receive(b.encode())).toBe(false)
      }),
      { numRuns: 25 },
    )
  })

  it('refuses bytes that make no sense', () => {
    fc.assert(
      fc.property(histories, fc.nat(), fc.nat(255), (steps, at, byte) => {
        const [a, b] = play(steps) as [Replica<never, YjsDocument>, Replica<never, YjsDocument>]
        const bytes = a.encode()
        for (const act of [
          () => b.receive(bytes.with(at % bytes.length, byte)),
          () => b.since(bytes.with(at % bytes.length, byte)),
        ]) {
          try {
            act()
          } catch (error) {
            expect(error).toBeInstanceOf(DecodeError)
          }
        }
      }),
      { numRuns: 100 },
    )
  })

  it('is edited on several nodes at once, and on both sides of a cut', async () => {
    const net = virtualNetwork({ seed: 5, loss: 0.05 })
    const nodes = await clusterOf(net, 4)
    const notes = nodes.map((node) => node.crdt('notes', YjsDocument))
    const texts = notes.map(({ value }) => value.doc.getText('page'))
    texts[0]?.insert(0, 'hello world')
    await net.until(() => texts.every((text) => text.length === 11))
    const heal = net.partition(nodes.slice(0, 2), nodes.slice(2))
    texts[1]?.insert(5, ', dear')
    texts[3]?.delete(0, 1)
    texts[3]?.insert(0, 'H')
    await net.advance(10_000)
    heal()
    expect(await net.until(() => texts.every((text) => text.toJSON() === 'Hello, dear world'))).toBeDefined()
  })

  it('may be open twice in a node; whoever has closed it edits no more', async () => {
    const net = virtualNetwork()
    const node = await net.createNode({ name: 'x' })
    const [first, second] = [node.crdt('notes', YjsDocument), node.crdt('notes', YjsDocument)]
    first.value.doc.getText('page').insert(0, 'x')
    expect(second.value.doc.getText('page').toJSON()).toBe('x')
    first.close()
    expect(() => first.value.doc.getText('page').insert(0, 'y')).toThrow('closed')
    expect(second.value.doc.getText('page').toJSON()).toBe('x')
  })
})
