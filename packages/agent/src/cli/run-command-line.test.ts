import { Command } from 'commander'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { CliError, EXIT } from './exit-codes.ts'
import { runCommandLine } from './run-command-line.ts'

afterEach(() => {
  process.exitCode = undefined
  vi.restoreAllMocks()
})

/** Runs a program with one subcommand, and returns the exit code and standard error. */
async function run(args: readonly string[], action: () => void = () => {}): Promise<[unknown, string]> {
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  await runCommandLine(new Command('tool').addCommand(new Command('go').action(action)), args)
  return [process.exitCode, write.mock.calls.map(([text]) => text).join('')]
}

function throwing(error: Error): () => never {
  return () => {
    throw error
  }
}

describe('runCommandLine', () => {
  it('leaves the exit code alone on success', async () => {
    expect(await run(['go'])).toEqual([undefined, ''])
  })

  it('prints a CliError under the name of the program, and uses its exit code', async () => {
    expect(await run(['go'], throwing(new CliError(EXIT.notFound, 'no such key')))).toEqual([3, 'tool: no such key\n'])
  })

  it('prints the stack of an unexpected error', async () => {
    const expected = [1, expect.stringMatching(/^tool: TypeError: bug\n +at /)]
    expect(await run(['go'], throwing(new TypeError('bug')))).toEqual(expected)
  })

  it('does not repeat the value of an unknown option, which may be a key', async () => {
    expect(await run(['go', "--encrypt=it's secret=="])).toEqual([2, "error: unknown option '--encrypt'\n"])
  })

  it('exits with 2 for a usage error in a subcommand', async () => {
    expect(await run(['go', '--fast'])).toEqual([2, "error: unknown option '--fast'\n"])
  })
})
