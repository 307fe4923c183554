import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { inProject, PROJECT } from './project.ts'
import { runProgram } from './run-program.ts'

/** Version 0.3.0, which has no tag. */
const UNTAGGED = '151acab4'
const BUILD_TIMEOUT_MS = 600_000

/** The reason to give when a test is skipped because {@link buildPreviousVersion} has found no commit. */
export const MISSING_PREVIOUS_VERSION =
  'the commit of the previous version is missing; run "git fetch --unshallow --tags"'

/**
 * Builds the latest release before `HEAD` in `.peers`, with that release's own dependencies, unless it is there already.
 * @returns The root of its checkout, or undefined if this clone does not have the commit.
 * @throws Error if the build fails.
 */
export async function buildPreviousVersion(signal: AbortSignal): Promise<string | undefined> {
  const tag = await git('describe', '--tags', '--abbrev=0', '--match=v[0-9]*', 'HEAD^')
  const commit = await git('rev-parse', '--verify', `${tag ?? UNTAGGED}^{commit}`)
  if (commit === undefined) return undefined
  const root = inProject(`.peers/hearsay-${commit.slice(0, 12)}`)
  if (existsSync(root)) return root
  const cwd = `${root}.${process.pid}` // so that an interrupted build is never taken for a complete one
  const run = async (program: string, ...args: string[]): Promise<void> => {
    const { code, stderr } = await runProgram(program, args, { cwd, signal, timeoutMs: BUILD_TIMEOUT_MS })
    if (code !== 0) throw new Error(`could not build ${commit}: ${program} ${args.join(' ')}: ${stderr.slice(-1000)}`)
  }
  mkdirSync(cwd, { recursive: true })
  try {
    await git('archive', `--output=${join(cwd, 'source.tar')}`, commit)
    await run('tar', '--extract', '--file', 'source.tar')
    await run('npm', 'run', 'build')
    if (!existsSync(root)) renameSync(cwd, root)
    return root
  } finally {
    rmSync(cwd, { recursive: true, force: true })
  }
}

/** Returns the output, or undefined on failure. CI runs the tests as root, in a clone that belongs to another user. */
async function git(...args: string[]): Promise<string | undefined> {
  const { code, stdout } = await runProgram('git', ['-c', 'safe.directory=*', ...args], { cwd: PROJECT })
  return code === 0 ? stdout.trim() : undefined
}
