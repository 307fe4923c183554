import { describe, expect, it } from 'vitest'
import { LayerEventQueue } from './layer-event-queue.ts'

describe('LayerEventQueue', () => {
  it('delivers events in order when a listener causes more events', () => {
    const queue = new LayerEventQueue()
    const delivered: string[] = []
    const flush = (): void =>
      queue.flush(({ type }) => {
        delivered.push(type)
        if (type !== 'first') return
        queue.add({ type: 'third' })
        flush() // simulates a listener that calls the node
      })
    queue.add({ type: 'first' })
    queue.add({ type: 'second' })
    flush()
    expect(delivered).toEqual(['first', 'second', 'third'])
  })

  it('delivers the remaining events after a listener throws', () => {
    const queue = new LayerEventQueue()
    const delivered: string[] = []
    queue.add({ type: 'bad' })
    queue.add({ type: 'good' })
    const listener = ({ type }: { readonly type: string }): void => {
      if (type === 'bad') throw new Error('mine')
      delivered.push(type)
    }
    expect(() => queue.flush(listener)).toThrow('mine')
    queue.flush(listener)
    expect(delivered).toEqual(['good'])
  })
})
