import { spawn } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { expect, it, onTestFinished } from 'vitest'
import { requirePrivateMachine } from '../support/private-machine.ts'
import { builtScript } from '../support/project.ts'
import { runProgram } from '../support/run-program.ts'
import { tracked } from '../support/tracked-child.ts'
import { waitUntil } from '../support/wait-until.ts'

const SCRIPT = builtScript('test/e2e/small-host-process.js')

// regression: small-container-holds-a-quarter-of-the-promised-sessions
it.each([1, 64])(
  'holds 100,000 sessions in the heap of a 512 MB container, with %i MiB for young objects',
  async (young) => {
    const flags = ['--max-old-space-size=256', `--max-semi-space-size=${young}`, '--expose-gc']
    const { stdout } = await runProgram(process.execPath, [...flags, SCRIPT, 'fill'], { timeoutMs: 120_000 })
    const { count, bytes, heapBytes } = JSON.parse(stdout) as { count: number; bytes: number; heapBytes: number }
    expect(count).toBeGreaterThan(100_000)
    expect(bytes / 2 ** 20, 'a third of the heap').toBeCloseTo(256 / 3, 1)
    expect(heapBytes / bytes, 'maxBytes counts all of the memory').toBeLessThan(1.2)
  },
  150_000,
)

// regression: closed-terminal-leaves-a-process-that-never-exits
it('ends with its terminal, although pino logs to it', async (context) => {
  requirePrivateMachine(context) // for util-linux and /proc
  const terminal = tracked(spawn('script', ['-qfc', `exec '${process.execPath}' '${SCRIPT}' serve`, '/dev/null']))
  let output = ''
  terminal.stdout?.on('data', (data) => (output += String(data)))
  await waitUntil('it listens', () => output.includes('listening'))
  const pid = Number(/"pid":(\d+)/.exec(output)?.[1])
  const isRunning = (): boolean =>
    existsSync(`/proc/${pid}`) && !readFileSync(`/proc/${pid}/stat`, 'utf8').includes(') Z ')
  onTestFinished(() => void (isRunning() && process.kill(pid, 'SIGKILL')))
  terminal.kill('SIGKILL')
  await waitUntil('it has ended', () => !isRunning())
})
