import { mkdirSync, writeFileSync } from 'node:fs'
import { CliError, EXIT } from 'hearsay-agent/internal'
import { errorMessage } from 'hearsay-common'
import { readTextInput } from 'hearsay-common/node'

/** Reads a text file, or standard input for `-`. @throws CliError */
export async function readInput(file: string, kind: 'scenario' | 'replay'): Promise<string> {
  try {
    return await readTextInput(file, kind)
  } catch (error) {
    throw new CliError(EXIT.usage, `cannot read ${file}: ${errorMessage(error)}`, { cause: error })
  }
}

/** Writes a text file. @throws CliError */
export function writeOutput(file: string, text: string): void {
  try {
    writeFileSync(file, text)
  } catch (error) {
    throw new CliError(EXIT.failed, `cannot write ${file}: ${errorMessage(error)}`, { cause: error })
  }
}

/** Runs a parser of user input, and converts its errors to usage errors. @throws CliError */
export function asUsageError<T>(read: () => T): T {
  try {
    return read()
  } catch (error) {
    throw new CliError(EXIT.usage, errorMessage(error), { cause: error })
  }
}

/** Creates the directory of `--report`. @throws CliError */
export function createReportDirectory(folder: string): void {
  try {
    mkdirSync(folder, { recursive: true })
  } catch (error) {
    throw new CliError(EXIT.usage, `--report ${folder}: cannot create the directory (${String(error)})`, {
      cause: error,
    })
  }
}
