import { describe, expect, it } from 'vitest'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import type { ProgramOptions, ProgramResult } from './program-api.ts'
import { runProgram } from './run-program.ts'

/** What becomes of a script of the shell. */
function run(script: string, options: Partial<ProgramOptions> = {}): Promise<ProgramResult> {
  return runProgram({ command: ['sh', '-c', script], timeoutMs: 20_000, ...options })
}

function isThere(pid: string): boolean {
  try {
    return process.kill(Number(pid), 0)
  } catch {
    return false
  }
}

const text = ({ output }: ProgramResult): string => Buffer.from(output).toString()

describe('a program', () => {
  it('reads its input and environment, and gives its output and exit code', async () => {
    const good = await run('cat; echo "$A"; echo why >&2', { input: 'in ', env: { ...process.env, A: 'b' } })
    expect(good).toMatchObject({ trouble: undefined, exitCode: 0, complaint: 'why' })
    expect(text(good)).toBe('in b\n')
    expect(await run('exit 7')).toMatchObject({ trouble: 'exit', exitCode: 7 })
    expect(await run('kill -9 $$')).toMatchObject({ trouble: 'exit', exitCode: undefined })
  })

  it('need not read what it is given', async () => {
    expect(await run('exec <&-; exit 0', { input: 'x'.repeat(1 << 20) })).toMatchObject({ trouble: undefined })
  })

  it('that cannot be started is told as that', async () => {
    const missing = await runProgram({ command: ['/no/such/program'], timeoutMs: 1000 })
    expect(missing).toMatchObject({ trouble: 'no-start', complaint: expect.stringContaining('ENOENT') as string })
    expect(await runProgram({ command: ['a\0b'], timeoutMs: 1000 })).toMatchObject({ trouble: 'no-start' })
    expect(await runProgram({ command: [], timeoutMs: 1000 })).toMatchObject({ trouble: 'no-start' })
  })

  it('that takes too long is ended with its children, those too that do not listen', async () => {
    const stuck = await run(`trap '' TERM; echo $$; (trap '' TERM; while :; do sleep 1; done) & wait; sleep 60`, {
      timeoutMs: 300,
    })
    expect(stuck).toMatchObject({ trouble: 'timeout', exitCode: undefined })
    expect(isThere(text(stuck).trim())).toBe(false)
  })

  it('takes along what it has left behind', async () => {
    const parent = await run('sleep 60 & echo $!')
    expect(parent).toMatchObject({ trouble: 'left-behind', exitCode: 0 })
    await waitUntil('the child is gone', () => !isThere(text(parent).trim()))
  })

  it('is not waited for by the pipe of one that has gone its own way', async () => {
    const daemon = await run('setsid sleep 20 & exit 0')
    expect(daemon.exitCode).toBe(0)
    expect(daemon.durationMs).toBeLessThan(19_000)
  })

  it('that writes without end is ended, and next to nothing of it is kept', async () => {
    const flood = await run('yes')
    expect(flood.trouble).toBe('flood')
    expect(flood.output).toHaveLength(65_536)
    const loud = await run('yes >&2')
    expect([loud.trouble, loud.output.length, loud.complaint.length]).toEqual(['flood', 0, 999])
  })

  it('ends with the signal', async () => {
    expect(await run('sleep 60', { signal: AbortSignal.timeout(100) })).toMatchObject({ trouble: 'aborted' })
    expect(await run('sleep 60', { signal: AbortSignal.abort() })).toMatchObject({ trouble: 'aborted' })
  })
})
