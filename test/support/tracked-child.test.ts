import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { inProject } from './project.ts'
import { tracked } from './tracked-child.ts'

function endless(): ChildProcess {
  return tracked(spawn(process.execPath, ['-e', 'setInterval(() => {}, 1000)']))
}

afterEach(() => vi.restoreAllMocks())

describe('a tracked child', () => {
  it('is killed when its parent receives SIGTERM', async () => {
    const child = endless()
    const kill = vi.spyOn(process, 'kill').mockReturnValue(true)
    process.emit('SIGTERM', 'SIGTERM')
    expect(await once(child, 'exit')).toEqual([null, 'SIGKILL'])
    expect(kill.mock.calls).toEqual([[process.pid, 'SIGTERM']])
  })

  it('is not tracked if it failed to start', async () => {
    const child = tracked(spawn(inProject('no-such-program')))
    const kill = vi.spyOn(child, 'kill')
    await once(child, 'error')
    process.emit('exit', 0)
    expect(kill).not.toHaveBeenCalled()
  })
})
