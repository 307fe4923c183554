import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { NODE_FILES } from 'hearsay-common/node'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { readSnapshot } from './snapshot.ts'
import { SnapshotFile } from './snapshot-file.ts'

let folder = ''
let path = ''
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'hearsay-snapshot-'))
  path = join(folder, 'snapshot')
})
afterEach(() => rmSync(folder, { recursive: true }))

/** A snapshot file whose compacted state is the last appended line, with its callbacks recorded. */
class Fixture {
  last = ''
  readonly failures: unknown[] = []
  retry: (() => void) | undefined
  readonly file = new SnapshotFile(path, {
    compactedText: () => `${this.last}\n`,
    host: {
      files: NODE_FILES,
      schedule: (_delayMs, action) => {
        this.retry = action
        return () => (this.retry = undefined)
      },
    },
    onFailure: (error) => this.failures.push(error),
  })

  append(line: string): void {
    this.last = line
    this.file.append(line)
  }
}

describe('SnapshotFile', () => {
  it('is rewritten on startup, grows by appending, and is compacted when large', async () => {
    writeFileSync(path, 'clock: 1\nclock: 2\ntor')
    const fixture = new Fixture()
    for (const line of ['clock: 3', 'clock: 4']) {
      fixture.append(line)
      await fixture.file.written()
    }
    const before = readFileSync(path, 'utf8')
    const long = 'x'.repeat(200_000)
    for (const line of [long, 'clock: 5']) {
      fixture.append(line)
      await fixture.file.written()
    }
    await fixture.file.close()
    expect([before, readFileSync(path, 'utf8')]).toEqual(['clock: 3\nclock: 4\n', 'clock: 5\n'])
    expect([readdirSync(folder), fixture.failures]).toEqual([['snapshot'], []])
  })

  it('retries after a write failure with the full state', async () => {
    mkdirSync(path)
    const fixture = new Fixture()
    fixture.append('clock: 1')
    await fixture.file.close()
    const early = new Fixture()
    early.append('clock: 1')
    await early.file.written()
    early.append('clock: 2')
    rmdirSync(path)
    early.retry?.()
    await early.file.close()
    expect([fixture.failures.length, early.failures.length]).toEqual([1, 1])
    expect(readFileSync(path, 'utf8')).toBe('clock: 2\n')
  })
})

describe('readSnapshot', () => {
  it('skips an incomplete last line and zero bytes', () => {
    expect(readSnapshot(NODE_FILES, path, false).toText()).toContain('clock: 0\n')
    writeFileSync(path, 'alive: a 10.0.0.1:7946\nevent-clock: 12\n\0\0\0\nevent-clock: 13')
    const { alive, clocks } = readSnapshot(NODE_FILES, path, false)
    expect([[...alive], clocks['event-clock']]).toEqual([[['a', '10.0.0.1:7946']], 12])
  })

  it('rejects a file that is not a snapshot', () => {
    writeFileSync(path, 'root:x:0:0:root:/root:/bin/bash\n')
    expect(() => readSnapshot(NODE_FILES, path, false)).toThrow('is not a snapshot')
  })
})
