import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { readSnapshot } from './read-snapshot.ts'
import { SnapshotFile } from './snapshot-file.ts'

let folder = ''
let path = ''
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'hearsay-snapshot-'))
  path = join(folder, 'snapshot')
})
afterEach(() => rmSync(folder, { recursive: true }))

/** A file whose whole is what was appended last, and what it asked for. */
class Setting {
  last = ''
  readonly failures: unknown[] = []
  retry: (() => void) | undefined
  /** Done when all that was appended is written, or cannot be. */
  work: Promise<unknown> = Promise.resolve()
  readonly file = new SnapshotFile(path, {
    whole: () => `${this.last}\n`,
    later: (_delayMs, action) => {
      this.retry = action
      return () => (this.retry = undefined)
    },
    outside: (work) => {
      this.work = work
      return work
    },
    onFailure: (error) => this.failures.push(error),
  })

  append(line: string): void {
    this.last = line
    this.file.append(line)
  }
}

describe('a snapshot file', () => {
  it('is begun anew with a life, grows by lines, and is made short when it is long', async () => {
    writeFileSync(path, 'clock: 1\nclock: 2\ntor')
    const setting = new Setting()
    for (const line of ['clock: 3', 'clock: 4']) {
      setting.append(line)
      await setting.work
    }
    const before = readFileSync(path, 'utf8')
    const long = 'x'.repeat(200_000)
    for (const line of [long, 'clock: 5']) {
      setting.append(line)
      await setting.work
    }
    await setting.file.close()
    expect([before, readFileSync(path, 'utf8')]).toEqual(['clock: 3\nclock: 4\n', 'clock: 5\n'])
    expect([readdirSync(folder), setting.failures]).toEqual([['snapshot'], []])
  })

  it('that cannot be written is tried again later, and says all then', async () => {
    mkdirSync(path)
    const setting = new Setting()
    setting.append('clock: 1')
    await setting.file.close()
    const early = new Setting()
    early.append('clock: 1')
    await early.work
    early.append('clock: 2')
    rmdirSync(path)
    early.retry?.()
    await early.file.close()
    expect([setting.failures.length, early.failures.length]).toEqual([1, 1])
    expect(readFileSync(path, 'utf8')).toBe('clock: 2\n')
  })
})

describe('reading a snapshot', () => {
  it('takes what is whole: a torn line counts as none, nor do the zeros of a power cut', () => {
    expect(readSnapshot(path, false).toText()).toContain('clock: 0\n')
    writeFileSync(path, 'alive: a 10.0.0.1:7946\nevent-clock: 12\n\0\0\0\nevent-clock: 13')
    const { alive, clocks } = readSnapshot(path, false)
    expect([[...alive], clocks['event-clock']]).toEqual([[['a', '10.0.0.1:7946']], 12])
  })

  it('refuses a file that is something else', () => {
    writeFileSync(path, 'root:x:0:0:root:/root:/bin/bash\n')
    expect(() => readSnapshot(path, false)).toThrow('is not a snapshot')
  })
})
