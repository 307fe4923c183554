import { describe, expect, it, type TestContext } from 'vitest'
import type { WitnessRecord, WitnessRecordOptions } from '../../packages/hearsay/src/index.ts'

/** The options of a request that is never aborted. */
export const NO_ABORT: WitnessRecordOptions = { signal: new AbortController().signal }

/** Returns a new client of the record with this name. */
export type OpenRecord = (name: string, context: TestContext) => WitnessRecord | Promise<WitnessRecord>

const CLIENTS = 6
/** Every printable ASCII character except the space, repeated to the largest size that a cluster writes. */
const LARGEST = String.fromCharCode(...Array.from({ length: 94 }, (_, i) => 33 + i)).repeat(2200)

type Clients = readonly [WitnessRecord, WitnessRecord, ...WitnessRecord[]]

const CONTRACT: Readonly<Record<string, (clients: Clients) => Promise<void>>> = {
  async 'is empty at first, and shows a write to every client'([a, b]) {
    expect(await a.read(NO_ABORT)).toBeUndefined()
    expect(await b.read(NO_ABORT)).toBeUndefined()
    expect(await a.compareAndSet(undefined, 'one', NO_ABORT)).toBe(true)
    expect([await a.read(NO_ABORT), await b.read(NO_ABORT)]).toEqual(['one', 'one'])
  },

  async 'refuses a write that expects another value'([a, b]) {
    expect(await a.compareAndSet('none', 'one', NO_ABORT)).toBe(false)
    await b.read(NO_ABORT)
    expect(await a.compareAndSet(undefined, 'one', NO_ABORT)).toBe(true)
    expect(await b.compareAndSet(undefined, 'two', NO_ABORT)).toBe(false)
    expect(await a.compareAndSet('one', 'three', NO_ABORT)).toBe(true)
    expect(await b.compareAndSet('one', 'two', NO_ABORT)).toBe(false)
    expect(await b.compareAndSet('THREE', 'two', NO_ABORT)).toBe(false)
    expect(await b.read(NO_ABORT)).toBe('three')
  },

  async 'compares the value, whatever a client has read before'([a, b]) {
    await a.compareAndSet(undefined, 'one', NO_ABORT)
    expect(await b.compareAndSet('one', 'two', NO_ABORT)).toBe(true)
    expect(await b.compareAndSet('two', 'one', NO_ABORT)).toBe(true)
    expect(await a.compareAndSet('one', 'three', NO_ABORT)).toBe(true)
  },

  async 'lets exactly one of several simultaneous writes win'(clients) {
    let expected: string | undefined
    for (let round = 0; round < 5; round++) {
      await Promise.all(clients.map((client) => client.read(NO_ABORT)))
      const writes = clients.map((client, i) => client.compareAndSet(expected, `${round}-${i}`, NO_ABORT))
      const results = await Promise.all(writes)
      expect(results.filter(Boolean)).toHaveLength(1)
      expected = `${round}-${results.indexOf(true)}`
      expect(await clients[0].read(NO_ABORT)).toBe(expected)
    }
  },

  async 'keeps the largest value exactly'([a, b]) {
    expect(await a.compareAndSet(undefined, LARGEST, NO_ABORT)).toBe(true)
    expect(await b.read(NO_ABORT)).toBe(LARGEST)
    expect(await b.compareAndSet(`${LARGEST.slice(0, -1)}!`, 'small', NO_ABORT)).toBe(false)
    expect(await b.compareAndSet(LARGEST, 'small', NO_ABORT)).toBe(true)
  },
}

/** Declares the tests that every witness record must pass. Each test has its own record, named `PREFIX-N`. */
export function describeWitnessRecord(title: string, prefix: string, open: OpenRecord): void {
  describe(title, () => {
    for (const [index, [name, test]] of Object.entries(CONTRACT).entries()) {
      it(name, { timeout: 240_000 }, async (context) => {
        const clients: WitnessRecord[] = []
        while (clients.length < CLIENTS) clients.push(await open(`${prefix}-${index}`, context))
        await test(clients as unknown as Clients)
      })
    }
  })
}

/** Returns the message with which a request rejects. Expects that a second try has the same one, and a code. */
export async function problemOf(request: () => Promise<unknown>): Promise<string> {
  const attempt = (): Promise<Error> =>
    request().then(
      () => expect.fail('the request has succeeded'),
      (error: Error) => error,
    )
  const first = await attempt()
  expect(await attempt()).toMatchObject({ message: first.message, code: expect.stringMatching(/^ERR_/) })
  return first.message
}
