import { type ChildProcess, spawn } from 'node:child_process'
import type { Block } from '../../docs/blocks.ts'
import { firstMissing } from '../../docs/extract.ts'
import { TestProcess } from '../../support/child-process.ts'
import { networkNamespacePrefix } from '../../support/network-namespace.ts'
import { onExit } from '../../support/on-exit.ts'
import { waitUntil } from '../../support/wait-until.ts'
import type { Project } from './npm-project.ts'

/**
 * Follows the `quickstart` blocks of a page as a reader would: saves each program under the name in its first line, and
 * runs each shell block in a terminal of its own, until it has printed its output. Then presses Ctrl-C in every
 * terminal. The only change is that hearsay's packages are installed from `tarballs`.
 *
 * @param tarballs - The tarballs that replace each package name.
 * @throws {Error} If a command fails, prints something else, or does not stop.
 */
export async function followQuickStart(
  blocks: readonly Block[],
  project: Project,
  tarballs: Readonly<Record<string, readonly string[]>>,
): Promise<void> {
  const network = await openNetwork()
  const terminals: Terminal[] = []
  try {
    for (const block of blocks) {
      if (block.language === 'js') {
        project.write(fileNameOf(block), block.code)
      } else if (block.code.includes('npm install')) {
        const script = block.code.replaceAll(/\S+/g, (word) => tarballs[word]?.join(' ') ?? word)
        await project.run('bash', '-ec', script)
      } else {
        const terminal = new Terminal([...network.prefix, 'bash', '-ec', block.code], project.folder)
        terminals.push(terminal)
        await terminal.expect(block)
      }
    }
    for (const terminal of terminals.toReversed()) await terminal.interrupt()
  } finally {
    for (const terminal of terminals) terminal.signal('SIGKILL')
    await network.close()
  }
}

function fileNameOf({ page, line, code }: Block): string {
  const name = /^\/\/ ([\w.-]+)\n/.exec(code)?.[1]
  if (name === undefined) throw new Error(`${page}:${line} must start with its file name, as in "// main.mjs"`)
  return name
}

/** With root, the page's ports are in a network namespace. Otherwise they must be free on this machine. */
async function openNetwork(): Promise<{ prefix: string[]; close(): Promise<void> }> {
  const [program, ...args] = networkNamespacePrefix()
  if (program === undefined) return { prefix: [], close: async () => {} }
  const holder = new TestProcess(program, [...args, 'sh', '-c', 'echo ready && exec sleep 3600'])
  await waitUntil('the network namespace exists', () => holder.output.includes('ready'))
  return { prefix: ['nsenter', `--net=/proc/${holder.pid}/ns/net`], close: () => holder.kill() }
}

/** A command and its children, in a process group. */
class Terminal {
  readonly #child: ChildProcess
  #screen = ''
  #isClosed = false

  constructor([program = '', ...args]: readonly string[], cwd: string) {
    this.#child = spawn(program, args, { cwd, detached: true, stdio: ['ignore', 'pipe', 'pipe'] })
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream?.setEncoding('utf8').on('data', (text: string) => (this.#screen += text))
    }
    this.#child.once('close', () => (this.#isClosed = true))
    onExit(() => this.signal('SIGKILL'))
  }

  /** A documented line may be a part of a printed one, because log lines have timestamps. */
  async expect({ page, line, output }: Block): Promise<void> {
    const printed = (): string[] =>
      this.#screen.split('\n').map((text) => output.find((expected) => text.includes(expected)) ?? text)
    const isComplete = (): boolean => firstMissing(output, printed()) === undefined
    const isDone = (): boolean => this.#isClosed || (output.length > 0 && isComplete())
    await waitUntil(`${page}:${line} prints its output`, isDone, { seen: () => this.#screen })
    if (!isComplete() || this.#child.exitCode) throw new Error(`${page}:${line} printed:\n${this.#screen}`)
  }

  async interrupt(): Promise<void> {
    this.signal('SIGINT')
    await waitUntil('Ctrl-C stops the command', () => this.#isClosed, { seen: () => this.#screen })
  }

  signal(signal: NodeJS.Signals): void {
    try {
      if (!this.#isClosed) process.kill(-(this.#child.pid as number), signal)
    } catch {
      // The group has just exited.
    }
  }
}
