import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { builtScript } from './project.ts'
import { tracked } from './tracked-child.ts'

/** Options for {@link runInChild}. */
export interface ChildOptions {
  /** Receives each line that the process writes to standard error. */
  readonly progress: (text: string) => void
  readonly signal?: AbortSignal | undefined
  /** Flags for Node itself, such as the heap size. */
  readonly nodeFlags?: readonly string[]
}

/**
 * Runs a compiled script in a child process with `gc()` exposed, and returns the JSON that it prints.
 * @param script - The script's path in `.build`.
 * @param plan - Passed to the script as JSON.
 * @throws Error if the process exits with an error
 */
export async function runInChild<T>(script: string, plan: unknown, options: ChildOptions): Promise<T> {
  const { progress, signal, nodeFlags = [] } = options
  const path = builtScript(script)
  const args = ['--expose-gc', ...nodeFlags, path, JSON.stringify(plan)]
  const child = tracked(spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'pipe'], ...(signal && { signal }) }))
  let output = ''
  let stderrTail = ''
  child.stdout.setEncoding('utf8').on('data', (text: string) => (output += text))
  createInterface(child.stderr).on('line', (line) => {
    stderrTail = `${stderrTail}\n${line}`.slice(-4000)
    progress(line)
  })
  const code = await new Promise<number | null>((resolve, reject) => {
    child.once('error', reject)
    child.once('close', resolve)
  })
  if (code !== 0) throw new Error(`${script} exited with ${code}:${stderrTail}`)
  return JSON.parse(output) as T
}

/** The child's side of {@link runInChild}: parses the plan, runs it and prints the result. */
export async function respondToParent<P>(run: (plan: P, progress: (text: string) => void) => unknown): Promise<void> {
  const result = await run(JSON.parse(process.argv[2] ?? '{}') as P, (text) => process.stderr.write(`${text}\n`))
  process.stdout.write(`${JSON.stringify(result)}\n`)
}
