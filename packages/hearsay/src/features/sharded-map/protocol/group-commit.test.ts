import { describe, expect, it } from 'vitest'
import { GroupCommit } from './group-commit.ts'

/** Returns a disk that has just stored some batches, each in `flushMs`. */
function after(batches: readonly number[], flushMs: number, isIdle = true): GroupCommit {
  const commit = new GroupCommit()
  for (const [i, changes] of batches.entries()) {
    commit.onBegun(changes, 0)
    commit.onStored(isIdle && i === batches.length - 1, flushMs)
  }
  return commit
}

describe('GroupCommit', () => {
  it('delays nothing after a few changes, after long work, or while changes are waiting', () => {
    const disks = [after([15], 2), after([500, 500], 2), after([40], 2, false)]
    expect(disks.map((disk) => disk.delayFor(1, 100))).toEqual([0, 0, 0])
  })

  it('waits until a batch is nearly as large as the last burst', () => {
    expect([29, 30].map((changes) => after([20, 20], 2).delayFor(changes, 100))).toEqual([2, 0])
  })

  it('waits only once, and for at most a flush or 5 ms', () => {
    const disk = after([40], 30)
    expect([100, 103, 105].map((now) => disk.delayFor(1, now))).toEqual([5, 2, 0])
    disk.onBegun(1, 105)
    disk.onStored(true, 135)
    expect(disk.delayFor(1, 200)).toBe(0)
  })
})
