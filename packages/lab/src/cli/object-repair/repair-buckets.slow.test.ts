import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { PRIVATE_PREFIX } from '../../studies/object-repair/app.ts'
import { MemoryBucket } from '../../studies/object-repair/bucket.ts'
import { type Plan, type RepairOptions, repairBuckets } from './repair-buckets.ts'
import { StateFolder } from './state-folder.ts'

let [a, b] = [] as unknown as [MemoryBucket, MemoryBucket]
let folder = ''
let now = 0

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'hearsay-repair-'))
  // The clock of bucket a is far behind.
  a = new MemoryBucket(() => ++now)
  b = new MemoryBucket(() => 1e9 + ++now)
  for (const key of ['x', 'y', 'z']) put(b, key, 'old')
  await repair()
})

afterEach(() => rmSync(folder, { recursive: true }))

function put(bucket: MemoryBucket, key: string, text: string): void {
  bucket.put(key, Buffer.from(text))
}

function contents({ objects }: MemoryBucket, isPrivate = false): Record<string, string> {
  const selected = [...objects].filter(([key]) => key.startsWith(PRIVATE_PREFIX) === isPrivate)
  return Object.fromEntries(selected.map(([key, { body }]) => [key.replace(/\b[0-9a-f]{16}\b/, 'TAG'), String(body)]))
}

/** Runs the command once. `onPlan` runs between the plan and its approval. */
async function repair({ onPlan, ...options }: Partial<RepairOptions> & { onPlan?: () => unknown } = {}) {
  const stop = new AbortController()
  await using state = await StateFolder.open(folder, ['a/', 'b/'], stop)
  let plan = { steps: [] } as unknown as Plan
  const approve = async (shown: Plan): Promise<boolean> => {
    plan = shown
    return (await onPlan?.()) !== false
  }
  const defaults = { state, approve, signal: stop.signal, bytesPerSecond: Infinity, onProgress: () => {} }
  const outcome = await repairBuckets(
    [
      { url: 'a/', bucket: a },
      { url: 'b/', bucket: b },
    ],
    { ...defaults, ...options },
  )
  const steps = plan.steps.map(({ kind, bucket, key }) => `${kind} ${bucket}${key.replace(/-\w{16}$/, '')}`)
  return { ...plan, steps, problems: outcome?.problems.map(({ key, reason }) => `${key}: ${reason}`) }
}

const dryRun = { onPlan: () => false }

function expectBoth(expected: Record<string, string>): void {
  expect([contents(a), contents(b)]).toEqual([expected, expected])
}

describe('repairBuckets', () => {
  it('follows the order of writes, not the clocks, and keeps displaced objects in the trash', async () => {
    a.put('x', Buffer.from('new'), { ContentType: 'text/plain' })
    a.objects.delete('y')
    put(a, '__proto__', '')
    expect(await repair()).toMatchObject({ steps: ['copy b/__proto__', 'replace b/x', 'delete b/y'], problems: [] })
    expectBoth({ x: 'new', z: 'old', ['__proto__']: '' })
    expect(b.objects.get('x')?.metadata).toEqual({ ContentType: 'text/plain' })
    expect(contents(b, true)).toEqual({ '.hearsay-repair/trash/TAG/x': 'old', '.hearsay-repair/trash/TAG/y': 'old' })
    expect((await repair()).steps).toEqual([])
  })

  it('keeps both sides of a concurrent write, and a write over a deletion', async () => {
    put(a, 'x', 'from a')
    put(b, 'x', 'from b')
    put(a, 'y', 'new')
    b.objects.delete('y')
    expect(await repair()).toMatchObject({ steps: ['copy b/y', 'copy b/x.conflict', 'conflict a/x'], problems: [] })
    expectBoth({ x: 'from b', 'x.conflict-TAG': 'from a', y: 'new', z: 'old' })
    put(b, 'x', 'resolved')
    expect((await repair()).steps).toEqual(['replace a/x'])
  })

  it('repairs a corrupt object from an intact copy only', async () => {
    for (const [bucket, key] of [
      [a, 'x'],
      [a, 'y'],
      [b, 'y'],
    ] as const)
      bucket.objects.get(key)?.body.fill('?')
    const { id, steps } = await repair({ ...dryRun, verify: true })
    expect(steps).toEqual(['repair a/x'])
    await repair({ apply: id })
    expectBoth({ x: 'old', y: '???', z: 'old' })
    expect((await repair({ verify: true })).problems).toEqual(Array(2).fill(expect.stringMatching(/^y: it is corrupt/)))
  })

  it('does not spread an object that is damaged after it was read', async () => {
    put(a, 'x', 'new')
    const { problems } = await repair({ onPlan: () => a.objects.get('x')?.body.fill('?') })
    expect([problems, contents(b)['x']]).toEqual([[expect.stringMatching(/checksum/)], 'old'])
  })

  it.each(['before the confirmation', 'before --apply'])('leaves objects that change %s', async (when) => {
    for (const key of ['x', 'new']) put(a, key, 'planned')
    a.objects.delete('y')
    const change = (): void => ['x', 'y', 'new'].forEach((key) => put(b, key, 'late'))
    const options = when === 'before --apply' ? { apply: (await repair(dryRun)).id } : { onPlan: change }
    if ('apply' in options) change()
    expect((await repair(options)).problems).toHaveLength(3)
    expect(contents(b)).toEqual({ x: 'late', y: 'late', new: 'late', z: 'old' })
  })

  it('applies nothing that was not shown', async () => {
    put(a, 'x', 'new')
    const { id } = await repair(dryRun)
    expect(contents(b)['x']).toBe('old')
    await expect(repair({ apply: '0123' })).rejects.toThrow(/not the last plan/)
    a.objects.delete('y')
    expect((await repair({ apply: id })).problems).toEqual(['y: it needs a "delete" that is not in the plan'])
    expect(contents(b)).toEqual({ x: 'new', y: 'old', z: 'old' })
  })

  it('restores a wiped bucket, unless the change is allowed', async () => {
    a.objects.clear()
    const allowed = await repair({ ...dryRun, allowMassChange: true })
    expect(allowed.steps).toEqual(['delete b/x', 'delete b/y', 'delete b/z'])
    expect((await repair()).warnings).toEqual([expect.stringMatching(/^a\/ looks wiped/)])
    expectBoth({ x: 'old', y: 'old', z: 'old' })
  })

  it('takes neither an old version nor a deletion from a bucket that was restored from a snapshot', async () => {
    const snapshot = new Map(b.objects)
    for (const key of ['x', 'later']) put(a, key, 'new')
    await repair()
    b.objects.clear()
    for (const [key, object] of snapshot) b.objects.set(key, object)
    await repair()
    expectBoth({ x: 'new', 'x.conflict-TAG': 'old', later: 'new', y: 'old', z: 'old' })
  })

  // regression: rolling-back-one-s3-object-undoes-every-change
  describe('after one object was rolled back to its previous version', () => {
    beforeEach(async () => {
      const previous = a.objects.get('x') ?? expect.unreachable()
      put(a, 'x', 'mistake')
      await repair()
      a.objects.set('x', previous)
      a.objects.delete('y')
    })

    it('doubts only that key', async () => {
      put(a, 'z', 'edited')
      expect(await repair()).toMatchObject({ warnings: [expect.stringMatching(/^a\/x .*went back/)], problems: [] })
      expectBoth({ x: 'mistake', 'x.conflict-TAG': 'old', z: 'edited' })
      expect(await repair()).toMatchObject({ steps: [], warnings: [] })
    })

    it('follows the deletion of an older object, even without an edit', async () => {
      const { id } = await repair(dryRun)
      expect((await repair({ apply: id })).problems).toEqual([])
      expectBoth({ x: 'mistake', 'x.conflict-TAG': 'old', z: 'old' })
    })

    it('copies the rollback if it is allowed', async () => {
      const { id, warnings } = await repair({ ...dryRun, allowMassChange: true })
      expect([warnings, (await repair({ apply: id })).problems]).toEqual([[], []])
      expectBoth({ x: 'old', z: 'old' })
    })
  })

  it('deletes nothing and keeps both versions if the history is lost', async () => {
    put(a, 'x', 'new')
    a.objects.delete('y')
    rmSync(join(folder, 'index.jsonl'))
    await repair()
    expectBoth({ x: 'old', 'x.conflict-TAG': 'new', y: 'old', z: 'old' })
  })

  it('does not take an incomplete listing or an unreadable object for a deletion', async () => {
    put(a, 'y', 'new')
    vi.spyOn(a, 'list').mockResolvedValue((await a.list()).filter(({ key }) => key !== 'x'))
    vi.spyOn(a, 'read').mockRejectedValue(new Error('archived'))
    expect(await repair()).toMatchObject({ steps: [], problems: ['y: it cannot be read: archived'] })
  })

  it('skips keys that some servers rewrite or hide', async () => {
    for (const key of ['../up', 'a//b', 'a\\b', 'x/child']) put(a, key, 'odd')
    expect(await repair()).toMatchObject({ steps: [], problems: { length: 4 } })
  })

  it.each([1, 2, 3, 4, 5])('resumes a plan that stopped after write %i, which it had not recorded', async (count) => {
    put(a, 'x', 'from a')
    put(b, 'x', 'from b')
    put(a, 'y', 'new')
    const { id } = await repair(dryRun)
    let writes = 0
    const crashes = [a, b].map((bucket) => {
      const write = bucket.write.bind(bucket)
      return vi.spyOn(bucket, 'write').mockImplementation(async (...args) => {
        const written = ++writes <= count ? await write(...args) : undefined
        if (written === undefined || writes >= count) throw new Error('crash')
        return written
      })
    })
    expect((await repair({ apply: id })).problems).not.toEqual([])
    for (const crash of crashes) crash.mockRestore()
    appendFileSync(join(folder, 'index.jsonl'), '{"url":"a/","id')
    expect((await repair({ apply: id })).problems).toEqual([])
    expectBoth({ x: 'from b', 'x.conflict-TAG': 'from a', y: 'new', z: 'old' })
  })

  it('allows only the mass change that the plan showed', async () => {
    a.objects.delete('x')
    const { id } = await repair({ ...dryRun, allowMassChange: true })
    a.objects.clear()
    await expect(repair({ apply: id })).rejects.toThrow(/looks wiped.* since the plan/)
    expect((await repair()).warnings).toHaveLength(1)
    expectBoth({ x: 'old', y: 'old', z: 'old' })
  })

  it('resumes an allowed mass change whose deletions were not confirmed', async () => {
    a.objects.clear()
    const { id } = await repair({ ...dryRun, allowMassChange: true })
    const failing = vi.spyOn(b, 'delete').mockRejectedValue(new Error('no response'))
    await repair({ apply: id })
    failing.mockRestore()
    b.objects.delete('x')
    expect((await repair({ apply: id })).problems).toEqual([])
    expectBoth({})
  })

  it('withdraws the pending changes of a bucket that becomes doubtful', async () => {
    const { id } = await repair(dryRun)
    a.objects.delete('x')
    await repair({ apply: id })
    a.objects.clear()
    expect((await repair()).steps).toEqual(['copy a/x', 'copy a/y', 'copy a/z'])
  })

  it('remembers the doubt about an object that it cannot read', async () => {
    const keys = Array.from('0123456789')
    for (const key of keys) put(a, key, 'good')
    await repair()
    for (const key of keys) put(b, key, 'backup')
    vi.spyOn(b, 'read').mockRejectedValueOnce(new Error('busy'))
    expect((await repair()).steps).not.toContain('copy b/0')
    await repair()
    expect([contents(a)['0'], contents(b)['0']]).toEqual(['good', 'good'])
  })

  it('keeps a loser whose earlier conflict copy was deleted', async () => {
    for (const winner of ['first', 'second']) {
      for (const key of b.objects.keys()) if (key.startsWith('x.conflict')) b.objects.delete(key)
      put(a, 'x', 'loser')
      put(b, 'x', winner)
      expect((await repair()).problems).toEqual([])
      expectBoth({ x: winner, 'x.conflict-TAG': 'loser', y: 'old', z: 'old' })
    }
  })

  it.each(['object', 'marker'])('does not delete an object that a folder with one %s hides', async (kind) => {
    b.objects.delete('x')
    if (kind === 'object') put(b, 'x/child', 'new')
    else Object.assign(b, { folderMarkers: new Set(['x/']) })
    expect((await repair()).problems).toContainEqual(expect.stringMatching(/^x: one key is a folder/))
    expect(contents(a)['x']).toBe('old')
  })

  it.each(['x', 'new'])('recognizes its own write of %s after a crash', async (key) => {
    put(a, key, 'v2')
    let journal = ''
    b.onPut = (written) => {
      if (written === key) journal = readFileSync(join(folder, 'index.jsonl'), 'utf8')
    }
    await repair()
    writeFileSync(join(folder, 'index.jsonl'), journal)
    put(a, key, 'v3')
    expect((await repair()).steps).toEqual([`replace b/${key}`])
  })

  it('refuses a history that is damaged or belongs to other buckets', async () => {
    await expect(StateFolder.open(folder, ['a/', 'c/'], new AbortController())).rejects.toThrow(/:5 belongs to b\//)
    appendFileSync(join(folder, 'index.jsonl'), '{}\n')
    await expect(repair()).rejects.toThrow(/index.jsonl:9 is damaged/)
  })
})
