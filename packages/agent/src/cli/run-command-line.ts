import { closeSync, fstatSync, openSync } from 'node:fs'
import { devNull } from 'node:os'
import { isatty } from 'node:tty'
import type { Command, CommanderError } from 'commander'
import { LogOutput } from '../log/log-output.ts'
import { CliError, EXIT } from './exit-codes.ts'

/**
 * Runs a commander program, reports any error on standard error, and sets `process.exitCode`. Never rejects.
 *
 * @param args - The command line, without the paths of Node.js and the script.
 * @param cleanUp - Runs after the command. Its error replaces the command's.
 */
export async function runCommandLine(
  program: Command,
  args: readonly string[],
  cleanUp?: () => unknown,
): Promise<void> {
  throwInsteadOfExit(program)
  try {
    await program.parseAsync([...args], { from: 'user' }).finally(cleanUp)
  } catch (error) {
    process.exitCode = reportError(program.name(), error)
  }
}

/** Makes the process exit quietly if its terminal or output pipe is closed, as in `hearsay members | head -1`. */
export function exitOnClosedOutput(): void {
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    process.exit(error.code === 'EPIPE' ? EXIT.ok : EXIT.failed)
  })
  process.stderr.on('error', () => {}) // the exit code still tells what happened
  // `bigint` works around a Node.js bug. After a stat of a pipe or socket without `bigint`, Node.js resolves the next
  // import without following symbolic links. A linked CommonJS package then has no exports.
  const devices = [0, 1, 2].filter((fd) => fstatSync(fd, { bigint: true }).isCharacterDevice())
  process.on('exit', () => {
    // Replace each terminal that has hung up with the null device, because Node.js would crash at exit when it restores
    // that terminal's settings.
    for (const fd of devices.filter((device) => !isatty(device))) {
      closeSync(fd)
      openSync(devNull, 'r+') // takes the descriptor's number
    }
  })
}

/**
 * Makes commander throw instead of calling `process.exit()`. Exiting there would skip cleanup, and would use
 * commander's own exit codes.
 */
function throwInsteadOfExit(command: Command): void {
  command.exitOverride().configureOutput({ outputError: (text, write) => write(withoutValue(text)) })
  for (const child of command.commands) throwInsteadOfExit(child)
}

/**
 * Removes the value from commander's "unknown option" error message. The value of a misspelled option might be a
 * secret.
 */
function withoutValue(message: string): string {
  return message.replace(/^(error: unknown option '[^=]*)=.*'/s, "$1'")
}

/** Prints an error to standard error and returns its exit code. */
function reportError(programName: string, error: unknown): number {
  // Commander has already printed its own errors. They can come from the lab's copy of it, so `instanceof` would fail.
  const { code, exitCode } = (error ?? {}) as Partial<CommanderError>
  if (String(code).startsWith('commander.')) return exitCode === 0 ? EXIT.ok : EXIT.usage
  const output = LogOutput.current ?? process.stderr
  if (error instanceof CliError) {
    output.write(`${programName}: ${error.message}\n`)
    return error.exitCode
  }
  output.write(`${programName}: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}\n`)
  return EXIT.failed
}
