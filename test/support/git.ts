import { PROJECT } from './project.ts'
import { runProgram } from './run-program.ts'

/** Returns Git’s output, or undefined on failure. CI runs the tests as root, in a clone of another user. */
export async function git(...args: string[]): Promise<string | undefined> {
  const { code, stdout } = await runProgram('git', ['-c', 'safe.directory=*', ...args], { cwd: PROJECT })
  return code === 0 ? stdout.trim() : undefined
}
