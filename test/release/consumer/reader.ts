import { delimiter } from 'node:path'
import { PROJECT } from '../../support/project.ts'
import { runProgram } from '../../support/run-program.ts'
import type { Report } from '../../verify/check.ts'

/** A reader's shell has neither this checkout's programs on its `PATH`, nor the variables of npm and of the tests. */
export const ENV: Readonly<Record<string, string | undefined>> = {
  ...Object.fromEntries(
    Object.keys(process.env)
      .filter((name) =>
        /^(?:HEARSAY_|VITEST|NODE_ENV|npm_(?:package_|config_(?:local_prefix|ignore_scripts|loglevel)))/.test(name),
      )
      .map((name) => [name, undefined]),
  ),
  PATH: process.env['PATH']
    ?.split(delimiter)
    .filter((folder) => !folder.includes('node_modules'))
    .join(delimiter),
}

/** Allows for installing and building on a slow machine. */
export const TIMEOUT_MS = 600_000

/** Clones the last commit into the folder `hearsay`, also if another user owns the checkout. */
export const CLONE: string = `git clone --quiet --upload-pack 'git -c safe.directory=* upload-pack' '${PROJECT}' hearsay`

/** Runs a shell command, and returns its standard output. Rejects if the command fails. */
export type Run = (command: string) => Promise<string>

/** Returns a reader's shell in a folder. */
export function shellIn(cwd: string, report: Report, signal: AbortSignal): Run {
  return async (command) => {
    report.progress(command)
    const options = { cwd, env: ENV, timeoutMs: TIMEOUT_MS, signal }
    const { code, stdout, stderr } = await runProgram('bash', ['-ec', command], options)
    if (code !== 0) throw new Error(`${command} exited with ${code}:\n${stdout.slice(-2000)}${stderr.slice(-2000)}`)
    return stdout
  }
}
