import { Readable } from 'node:stream'
import { stripVTControlCharacters } from 'node:util'
import { vi } from 'vitest'
import { main } from '../../packages/agent/src/cli/program.ts'
import type { ProgramResult } from './run-program.ts'

/** The environment of an in-process CLI run. */
export interface CliEnvironment {
  /** Whether stdout is a terminal. Default: `false`. */
  readonly isTerminal?: boolean
  /** The contents of stdin. */
  readonly input?: readonly Uint8Array[]
  /** Receives stdout as it is written. */
  readonly onOutput?: (text: string) => void
}

/**
 * Runs the `hearsay` CLI in this process and captures its output without colors. The command must exit on its own. Only
 * one can run at a time, because it uses this process's standard streams.
 */
export function runCli(args: readonly string[], environment: CliEnvironment = {}): Promise<ProgramResult> {
  return runInProcess(main, args, environment)
}

/** Like {@link runCli}, for `hearsay-lab`. */
export async function runLab(args: readonly string[], environment: CliEnvironment = {}): Promise<ProgramResult> {
  const lab = await import('../../packages/lab/src/cli/program.ts')
  return await runInProcess(lab.main, args, environment)
}

async function runInProcess(
  run: typeof main,
  args: readonly string[],
  environment: CliEnvironment,
): Promise<ProgramResult> {
  const { isTerminal = false, input = [], onOutput } = environment
  const before = { exitCode: process.exitCode, isTTY: process.stdout.isTTY }
  const stdout = capture(process.stdout, onOutput)
  const stderr = capture(process.stderr)
  const stdin = vi
    .spyOn(process, 'stdin', 'get')
    .mockReturnValue(Readable.from(input) as unknown as typeof process.stdin)
  process.stdout.isTTY = isTerminal
  process.exitCode = undefined
  try {
    await run(args)
    return { code: exitCode(), stdout: stdout.text(), stderr: stderr.text() }
  } finally {
    process.exitCode = before.exitCode
    process.stdout.isTTY = before.isTTY
    for (const { restore } of [stdout, stderr]) restore()
    stdin.mockRestore()
  }
}

function exitCode(): number {
  return Number(process.exitCode ?? 0)
}

function capture(
  stream: NodeJS.WriteStream,
  onText: (text: string) => void = () => {},
): { text: () => string; restore: () => void } {
  let text = ''
  const spy = vi.spyOn(stream, 'write').mockImplementation((chunk) => {
    const more = typeof chunk === 'string' ? chunk : Buffer.from(chunk).toString()
    text += more
    onText(more)
    return true
  })
  return { text: () => stripVTControlCharacters(text), restore: () => spy.mockRestore() }
}
