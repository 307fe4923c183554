import { expect } from 'vitest'
import type { StrongStore } from '../../packages/hearsay/src/plugins.ts'
import type {
  StrongChange,
  StrongGuard,
  StrongOperation,
} from '../../packages/hearsay/src/features/strong-store/api.ts'

/** Two clients of one empty store, and its clock. */
export interface ContractSubject {
  readonly a: StrongStore
  readonly b: StrongStore
  readonly now: () => number
  readonly sleep: (ms: number) => Promise<unknown>
}

/** Returns an operation that puts a text. */
export function put(key: string, text = '', lease?: string): StrongOperation {
  return { type: 'put', key, value: new TextEncoder().encode(text), lease }
}

/** Applies operations without guards, and returns the revision. */
export async function write(store: StrongStore, ...operations: StrongOperation[]): Promise<number> {
  return (await store.transact({ operations })).revision
}

/** Returns the entries under a prefix as `key=value`. */
export async function list(store: StrongStore, prefix = ''): Promise<string[]> {
  return (await store.read({ prefix })).entries.map(({ key, value }) => `${key}=${Buffer.from(value).toString()}`)
}

/** Returns the next changes of a watch as `key=value` or `-key`. */
export async function take(watch: AsyncIterator<readonly StrongChange[]>, count: number): Promise<string[]> {
  const changes: StrongChange[] = []
  while (changes.length < count) changes.push(...((await watch.next()).value as StrongChange[]))
  return changes.map(({ key, entry }) => (entry ? `${key}=${Buffer.from(entry.value).toString()}` : `-${key}`))
}

/** The behavior that every `StrongStore` must have, by test name. */
export const STRONG_STORE_CONTRACT: Readonly<Record<string, (subject: ContractSubject) => Promise<void>>> = {
  async 'reads the writes of another client, with their revisions'({ a, b }) {
    const created = await write(a, put('key', 'one'))
    const value = Uint8Array.from({ length: 256 }, (_, i) => i)
    const modified = await write(a, { type: 'put', key: 'key', value })
    expect(modified).toBeGreaterThan(created)
    const { entries, revision } = await b.read({ key: 'key' })
    expect(entries).toEqual([{ key: 'key', value, createRevision: created, modRevision: modified, lease: undefined }])
    expect(revision).toBeGreaterThanOrEqual(modified)
    await write(b, { type: 'delete', key: 'key' })
    const again = await write(a, put('key'))
    expect((await b.read({ key: 'key' })).entries).toMatchObject([{ createRevision: again, value: { length: 0 } }])
  },

  async 'reads keys without their values, a page at a time'({ a }) {
    const modRevision = await write(a, ...['a', 'p/1', 'p/10', 'p/2', 'p/3', 'q'].map((key) => put(key, 'value')))
    const page = { type: 'get', prefix: 'p/', keysOnly: true, limit: 2 } as const
    const { results } = await a.transact({ operations: [page, { ...page, after: 'p/1' }, { ...page, after: 'p/20' }] })
    expect(results.map((entries) => entries.map(({ key }) => key).join())).toEqual(['p/1,p/10', 'p/10,p/2', 'p/3'])
    expect(results[2]).toMatchObject([{ modRevision, value: { length: 0 } }])
    for (const bad of [{ limit: 0 }, { limit: 1.5 }, { after: 'a' }])
      await expect(a.transact({ operations: [{ ...page, ...bad }] })).rejects.toMatchObject({ code: 'ERR_BAD_OPTION' })
  },

  async 'selects and deletes prefixes, in the order of UTF-8'({ a }) {
    const keys = ['a', 'a/', 'a/\0', 'a/\uffff', 'a/😀', 'a0', 'b'.repeat(4096)]
    await write(a, ...keys.toReversed().map((key) => put(key)))
    expect(await list(a)).toEqual(keys.map((key) => `${key}=`))
    expect(await list(a, 'a/')).toHaveLength(4)
    const { results } = await a.transact({
      operations: [
        { type: 'get', key: 'a/' },
        { type: 'delete', prefix: 'a/' },
        { type: 'get', prefix: 'a' },
      ],
    })
    expect(results.map((entries) => entries.map(({ key }) => key))).toEqual([['a/'], [], ['a', 'a0']])
  },

  async 'applies a transaction only if all guards hold'({ a }) {
    const first = await write(a, put('p/a'))
    const second = await write(a, put('p/a'), put('p/b'))
    const cases: [StrongGuard, boolean][] = [
      [{ key: 'p/a', modRevision: second }, true],
      [{ key: 'p/a', modRevision: first }, false],
      [{ key: 'p/a', createRevision: first }, true],
      [{ key: 'p/a', createRevision: 0 }, false],
      [{ key: 'absent', modRevision: 0 }, true],
      [{ key: 'absent', createRevision: first }, false],
      [{ prefix: 'p/', maxModRevision: second }, true],
      [{ prefix: 'p/', maxModRevision: first }, false],
      [{ prefix: 'absent/', maxModRevision: 0 }, true],
    ]
    for (const [at, [guard, holds]] of cases.entries()) {
      const guards = [{ key: 'p/b', modRevision: second }, guard]
      const result = await a.transact({ guards, operations: [put(`r/${at}`)] })
      expect(result, JSON.stringify(guard)).toMatchObject({ succeeded: holds, results: holds ? [[]] : [] })
      expect(await list(a, `r/${at}`)).toHaveLength(Number(holds))
      expect((await a.transact({ guards, operations: [] })).succeeded).toBe(holds)
    }
  },

  async 'loses no increment under contention'({ a, b }) {
    const increment = async (store: StrongStore): Promise<void> => {
      const [entry] = (await store.read({ key: 'n' })).entries
      const guards = [{ key: 'n', modRevision: entry?.modRevision ?? 0 }]
      const operations = [put('n', 'x'.repeat((entry?.value.length ?? 0) + 1))]
      if (!(await store.transact({ guards, operations })).succeeded) await increment(store)
    }
    await Promise.all([a, b, a, b, a, b].map(increment))
    expect(await list(a)).toEqual(['n=xxxxxx'])
  },

  async 'deletes the keys of a lease when it is revoked, and refuses the lease afterward'({ a, b }) {
    const { id } = await a.grantLease(60_000)
    const afterRevision = await write(a, put('a', '', id), put('b', '', id), put('detached', '', id))
    await write(a, put('detached'))
    expect((await b.read({ key: 'a' })).entries[0]?.lease).toBe(id)
    await b.revokeLease(id)
    await b.revokeLease(id)
    expect(await a.renewLease(id)).toBe(false)
    await expect(write(a, put('c'), put('d', '', id))).rejects.toMatchObject({ code: 'ERR_NO_SUCH_LEASE' })
    expect(await list(a)).toEqual(['detached='])
    expect((await take(a.watch({ prefix: '' }, { afterRevision }), 3)).sort()).toEqual(['-a', '-b', 'detached='])
  },

  async 'expires a lease no earlier than its time to live after the last renewal'({ a, b, now, sleep }) {
    const { id, ttlMs } = await a.grantLease(2000)
    const afterRevision = await write(a, put('key', '', id))
    await sleep(700)
    const renewedAt = now()
    expect(await a.renewLease(id)).toBe(true)
    expect(await take(b.watch({ key: 'key' }, { afterRevision }), 1)).toEqual(['-key'])
    expect(now() - renewedAt).toBeGreaterThanOrEqual(ttlMs)
  },

  async 'watches from a revision, and ends a watch that is aborted, returned or closed'({ a, b }) {
    const afterRevision = await write(a, put('w/old'))
    await write(a, put('w/a', '1'), put('other'))
    await write(a, { type: 'delete', key: 'w/old' })
    const stop = new AbortController()
    const watch = b.watch({ prefix: 'w/' }, { afterRevision, signal: stop.signal })
    expect(await take(watch, 2)).toEqual(['w/a=1', '-w/old'])
    const next = watch.next()
    const revision = await write(a, put('w/a', '2'), put('w/b', '3'))
    expect((await next).value).toMatchObject([{ revision }, { revision }])
    const [returned, closed] = [0, 1].map(() => b.watch({ key: 'w/a' }, { afterRevision: revision }))
    const ends = [watch.next(), returned?.next(), closed?.next()]
    await expect(a.watch({ key: 'w/a' }, { afterRevision: revision + 1e9 }).next()).rejects.toMatchObject({
      code: 'ERR_COMPACTED',
    })
    stop.abort()
    await returned?.return?.()
    await ends[0]
    await b.close()
    for (const end of ends) expect(await end).toMatchObject({ done: true })
    await expect(b.read({ key: 'a' })).rejects.toMatchObject({ code: 'ERR_CLOSED' })
  },

  async 'names its leader'({ a }) {
    const { leader, peers } = await a.status()
    expect(leader).toMatch(/^[\d.]+:\d+$/)
    expect(peers).toContain(leader)
  },

  async 'accepts the largest transaction, and refuses bad ones without applying them'({ a }) {
    const many = Array.from({ length: 129 }, (_, i) => put(`k${i}`, 'x'.repeat(8180)))
    const refusals: [string, StrongOperation[]][] = [
      ['ERR_TOO_LARGE', many],
      ['ERR_TOO_LARGE', [put('k', 'x'.repeat(2 ** 20))]],
      ['ERR_TOO_LARGE', [put('k'.repeat(4097))]],
      ['ERR_BAD_OPTION', [put('k'), put('k')]],
      ['ERR_BAD_OPTION', [{ type: 'delete', prefix: '' }, put('k')]],
      ['ERR_BAD_OPTION', [put('')]],
      ['ERR_BAD_OPTION', [put('\ud800')]],
      ['ERR_BAD_OPTION', [put('k', '', '9'.repeat(19))]],
    ]
    for (const [code, operations] of refusals) await expect(write(a, ...operations)).rejects.toMatchObject({ code })
    const aborted = a.transact({ operations: [put('k')] }, { signal: AbortSignal.abort() })
    await expect(aborted).rejects.toMatchObject({ code: 'ERR_ABORTED' })
    expect(await list(a)).toEqual([])
    await write(a, ...many.slice(1))
    expect(await list(a)).toHaveLength(128)
  },
}
