import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import { type Arrival, DeliveryOrder, MAX_HELD } from './delivery-order.ts'
import type { PublicationRef } from './publication.ts'
import { PublisherLog } from './publisher-log.ts'

/** Builds the events that the repair layer would emit. */
class EventFactory {
  readonly #logs = new Map<number, PublisherLog>()

  publication({ origin, sequence }: PublicationRef, after: readonly PublicationRef[] = []): Arrival {
    const log = this.#log(origin)
    log.add(sequence, 0)
    const publication = { topic: '', publisher: '', origin, sequence, floor: 1, after, body: new Uint8Array(0) }
    return { type: 'publication', publication, from: 0 as PeerId, hops: 1, through: log.through }
  }

  gap(origin: number): Arrival {
    const log = this.#log(origin)
    const [{ first, last }] = log.skipHoles(0) as [{ first: number; last: number }]
    return { type: 'publication-gap', topic: '', origin, publisher: '', first, last, through: log.through }
  }

  #log(origin: number): PublisherLog {
    const log = this.#logs.get(origin) ?? new PublisherLog(origin, '', origin, 0, 0)
    this.#logs.set(origin, log)
    return log
  }
}

function names(events: readonly Arrival[]): string[] {
  return events.map((arrival) =>
    arrival.type === 'publication'
      ? `${arrival.publication.origin}.${arrival.publication.sequence}`
      : `${arrival.origin}.${arrival.first}-${arrival.last} lost`,
  )
}

/** A publication with the dependencies that its publisher received since its previous one. */
interface Published extends PublicationRef {
  readonly after: readonly PublicationRef[]
}

/** Generates a history of three publishers that receive some of each other's publications between their own. */
function history(steps: readonly { readonly publisher: number; readonly reads: number }[]): Published[] {
  const all: Published[] = []
  const seen = [new Set<number>(), new Set<number>(), new Set<number>()]
  for (const { publisher, reads } of steps) {
    const received = seen[publisher] as Set<number>
    const unseen = all
      .map((_, i) => i)
      .filter((i) => !received.has(i) && all[i]?.origin !== publisher)
      .slice(0, reads)
    const causes = unseen.flatMap((i) => causesOf(all, i))
    const after = [...new Set([...unseen, ...causes])].filter((i) => !received.has(i) && all[i]?.origin !== publisher)
    for (const i of after) received.add(i)
    const latest = new Map(after.map((i) => [all[i]?.origin ?? 0, all[i] as Published]))
    const sequence = all.filter(({ origin }) => origin === publisher).length + 1
    all.push({ origin: publisher, sequence, after: [...latest.values()] })
  }
  return all
}

/** Returns the indexes of all publications that must be delivered before the given one. */
function causesOf(all: readonly Published[], index: number): number[] {
  const publication = all[index] as Published
  const direct = all.flatMap(({ origin, sequence }, i) => {
    const isEarlier = origin === publication.origin && sequence < publication.sequence
    const isNamed = publication.after.some((ref) => ref.origin === origin && ref.sequence >= sequence)
    return isEarlier || isNamed ? [i] : []
  })
  return [...new Set(direct.flatMap((i) => [i, ...(i < index ? causesOf(all, i) : [])]))].sort((a, b) => a - b)
}

const histories = fc
  .array(fc.record({ publisher: fc.nat(2), reads: fc.nat(3) }), { minLength: 1, maxLength: 12 })
  .map(history)
  .chain((all) => fc.tuple(fc.constant(all), fc.shuffledSubarray(all, { minLength: all.length })))

describe('DeliveryOrder', () => {
  it('delivers all messages of each publisher in publication order', () => {
    fc.assert(
      fc.property(histories, ([all, shuffled]) => {
        const events = new EventFactory()
        const order = new DeliveryOrder('sender', () => 0)
        const delivered = names(shuffled.flatMap((publication) => order.take(events.publication(publication))))
        for (const origin of [0, 1, 2]) {
          const own = all
            .filter((publication) => publication.origin === origin)
            .map(({ sequence }) => `${origin}.${sequence}`)
          expect(delivered.filter((name) => name.startsWith(`${origin}.`))).toEqual(own)
        }
        expect(order.size).toBe(0)
      }),
    )
  })

  it('delivers all messages, each after its causes, in causal order', () => {
    fc.assert(
      fc.property(histories, ([all, shuffled]) => {
        const events = new EventFactory()
        const order = new DeliveryOrder('causal', () => 0)
        const delivered = names(
          shuffled.flatMap((publication) => order.take(events.publication(publication, publication.after))),
        )
        expect(delivered.toSorted()).toEqual(all.map(({ origin, sequence }) => `${origin}.${sequence}`).toSorted())
        for (const [i, { origin, sequence }] of all.entries()) {
          const at = delivered.indexOf(`${origin}.${sequence}`)
          for (const cause of causesOf(all, i)) {
            const { origin: by, sequence: number } = all[cause] as Published
            expect(delivered.indexOf(`${by}.${number}`)).toBeLessThan(at)
          }
        }
      }),
    )
  })

  it('delivers a gap in sequence and releases the messages behind it', () => {
    const events = new EventFactory()
    const order = new DeliveryOrder('sender', () => 0)
    const publication = (sequence: number) => order.take(events.publication({ origin: 1, sequence }))
    expect(names([...publication(1), ...publication(3), ...publication(5), ...publication(4)])).toEqual(['1.1'])
    expect(names(order.take(events.gap(1)))).toEqual(['1.2-2 lost', '1.3', '1.4', '1.5'])
  })

  it('holds back a reply until the message it depends on has been passed in', () => {
    const events = new EventFactory()
    const order = new DeliveryOrder('causal', () => 0)
    const question = { origin: 2, sequence: 1 }
    const [asked, answered] = [events.publication(question), events.publication({ origin: 1, sequence: 1 }, [question])]
    expect(order.take(answered)).toEqual([])
    expect(names(order.take(asked))).toEqual(['2.1', '1.1'])
  })

  it('does not wait for messages published before the subscription began', () => {
    const events = new EventFactory()
    const order = new DeliveryOrder('causal', (origin) => (origin === 2 ? 5 : Number.POSITIVE_INFINITY))
    const after = [
      { origin: 2, sequence: 5 },
      { origin: 3, sequence: 9 },
    ]
    expect(names(order.take(events.publication({ origin: 1, sequence: 1 }, after)))).toEqual(['1.1'])
    expect(order.take(events.publication({ origin: 1, sequence: 2 }, [{ origin: 2, sequence: 6 }]))).toEqual([])
  })

  it('waits for a cause until it is reported as a gap', () => {
    const events = new EventFactory()
    const order = new DeliveryOrder('causal', () => 0)
    expect(order.take(events.publication({ origin: 1, sequence: 1 }, [{ origin: 2, sequence: 1 }]))).toEqual([])
    expect(order.take(events.publication({ origin: 2, sequence: 2 }))).toEqual([])
    expect(names(order.take(events.gap(2)))).toEqual(['2.1-1 lost', '2.2', '1.1'])
  })

  it('holds back a bounded number of messages', () => {
    const events = new EventFactory()
    const order = new DeliveryOrder('sender', () => 0)
    let delivered = 0
    for (let origin = 0; origin <= MAX_HELD; origin++)
      delivered += order.take(events.publication({ origin, sequence: 2 })).length
    expect([order.size, delivered]).toEqual([MAX_HELD, 1])
  })
})
