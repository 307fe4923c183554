import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, constants, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs'
import { Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it, type TestContext } from 'vitest'
import { freePorts } from '../support/free-ports.ts'
import { HEARSAY } from '../support/project.ts'
import { tracked } from '../support/tracked-child.ts'
import { waitUntil } from '../support/wait-until.ts'

const root = mkdtempSync(join(tmpdir(), 'hearsay-output-'))
afterAll(() => rmSync(root, { recursive: true }))

const THROW_ON_SIGUSR2 = '--import=data:text/javascript,process.on("SIGUSR2",()=>{throw Error()})'

/** A process whose standard error can be stalled. `read()` resumes the output, and returns all of it so far. */
interface Output {
  readonly child: ChildProcess
  readonly stall: () => void
  readonly read: () => string
}

function collect(stream: NodeJS.ReadableStream): () => string {
  let text = ''
  stream.on('data', (chunk) => (text += chunk))
  return () => {
    stream.resume()
    return text
  }
}

const OUTPUTS: Record<string, (command: string[], path: string) => Output> = {
  socket([program = '', ...args]) {
    const child = spawn(program, args, { stdio: ['ignore', 'ignore', 'pipe'] })
    return { child, stall: () => child.stderr.pause(), read: collect(child.stderr) }
  },
  pipe([program = '', ...args], path) {
    execFileSync('mkfifo', [path])
    const reader = new Socket({ fd: openSync(path, constants.O_RDONLY | constants.O_NONBLOCK), writable: false })
    const writer = openSync(path, 'w')
    const child = spawn(program, args, { stdio: ['ignore', 'ignore', writer] })
    closeSync(writer)
    return { child, stall: () => reader.pause(), read: collect(reader) }
  },
  terminal(command) {
    const line = `exec ${command.map((word) => `'${word}'`).join(' ')}`
    const child = spawn('script', ['--quiet', '--return', '--command', line, '/dev/null'])
    const read = collect(child.stdout)
    let isStopped = false
    const stall = (): void => {
      isStopped = true
      child.stdin.write('\x13') // Ctrl-S
    }
    const resume = (): string => {
      if (isStopped) child.stdin.write('\x11') // Ctrl-Q
      isStopped = false
      return read()
    }
    return { child, stall, read: resume }
  },
  // A limit on the file's size fails a write as a full disk does, and needs no privileges.
  file(command, path) {
    const child = spawn('sh', ['-c', 'exec "$@" 2> "$0"', path, ...command], { stdio: 'ignore' })
    const limit = (bytes: string): void =>
      void (child.exitCode ?? execFileSync('prlimit', [`--pid=${child.pid}`, `--fsize=${bytes}:`]))
    let isFull = false
    const read = (): string => {
      if (isFull) limit('unlimited')
      isFull = false
      return readFileSync(path, { encoding: 'utf8', flag: 'a+' })
    }
    const stall = (): void => {
      isFull = true
      limit('1000')
    }
    return { child, stall, read }
  },
}

async function start({ onTestFinished }: TestContext, kind: string, runtime: string[] = [process.execPath]) {
  const http = `127.0.0.1:${(await freePorts(1))[0]}`
  const folder = mkdtempSync(join(root, 'agent-'))
  const args = ['--bind', '127.0.0.1:0', '--http', http, '--dns', 'off', '--insecure-http', '--log-format', 'json']
  const output = OUTPUTS[kind]?.([...runtime, HEARSAY, 'agent', ...args], join(folder, 'log')) as Output
  const exited = once(tracked(output.child), 'exit')
  await waitUntil('the agent has started', () => output.read().includes('agent started'), { seen: output.read })
  const call = async (path: string, body?: object): Promise<string> => {
    const init = body && { method: 'PUT', body: JSON.stringify(body) }
    return (await fetch(`http://${http}/${path}`, { ...init, signal: AbortSignal.timeout(30_000) })).text()
  }
  const { pid } = JSON.parse(await call('v1/hearsay/info')) as { pid: number }
  onTestFinished(() => void (output.child.exitCode ?? output.child.signalCode ?? process.kill(pid, 'SIGKILL')))
  const id = 'x'.repeat(200)
  await call('v1/agent/check/register', { Name: id, TTL: '1h' })
  /** Causes lines of 2 kB, because each character of the check's output is escaped. */
  const flood = async (lines: number): Promise<void> => {
    for (let i = 0; i < lines; i++)
      await call(`v1/agent/check/update/${id}`, { Status: i % 2 ? 'passing' : 'warning', Output: '\x7f'.repeat(250) })
  }
  return { ...output, pid, call, flood, stop: (signal = 'SIGTERM') => process.kill(pid, signal) && exited }
}

/** Waits for the last line of an agent that has exited, and parses the log. */
async function readToEnd(read: () => string): Promise<{ msg: string; lines?: number }[]> {
  const tail = (): string => read().slice(-100)
  await waitUntil('the last line has arrived', () => /agent stopped.*\s+$/.test(tail()), { seen: tail })
  return read()
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
}

// regression: stalled-log-freezes-agent
describe.concurrent.each(Object.keys(OUTPUTS))('an agent whose log goes to a stalled %s', (kind) => {
  it('keeps answering, drops and counts the oldest lines, and writes the last ones at its exit', async (context) => {
    const { stall, read, call, flood, stop } = await start(context, kind)
    stall()
    await flood(1000)
    const dropped = Number(/^hearsay_log_dropped_lines_total (\d+)/m.exec(await call('metrics'))?.[1])
    expect(dropped).toBeGreaterThan(0)
    await waitUntil('the gap is reported', () => read().includes('dropped log lines'))
    expect(await stop()).toEqual([0, null])
    const lines = await readToEnd(read)
    expect(lines.flatMap((line) => line.lines ?? [])).toEqual([dropped])
    expect(lines.filter(({ msg }) => msg === 'check changed status')).toHaveLength(1000 - dropped)
    expect(read()).not.toContain('\x7f')
  })

  it('ends with the reason for a failure', async (context) => {
    const { stall, read, flood, stop } = await start(context, kind, [process.execPath, THROW_ON_SIGUSR2])
    stall()
    await flood(300)
    read()
    expect(await stop('SIGUSR2')).toEqual([1, null])
    await waitUntil('the last lines have arrived', () => /agent stopped/.test(read()) && /see the log/.test(read()))
    expect(read().slice(-200)).toMatch(
      /agent stopped"}\s+hearsay: the agent had an uncaught exception: see the log\s*$/,
    )
  })

  it('exits', async (context) => {
    const { stall, flood, stop } = await start(context, kind)
    stall()
    await flood(300)
    expect(await stop()).toEqual([0, null])
  })
})

it('writes the last lines to a slow reader at its exit, and counts those that it skips', async (context) => {
  const { child, stall, read, flood, stop } = await start(context, 'socket')
  stall()
  await flood(1000)
  const reading = setInterval(() => child.stderr?.read(8192), 50) // the waiting lines would take over 6 s
  expect(await stop().finally(() => clearInterval(reading))).toEqual([0, null])
  const lines = await readToEnd(read)
  const dropped = lines.reduce((sum, line) => sum + (line.lines ?? 0), 0)
  expect(lines.filter(({ msg }) => msg === 'check changed status')).toHaveLength(1000 - dropped)
})

it('keeps answering when the reader of its log has gone', async (context) => {
  const { child, flood, stop } = await start(context, 'socket')
  child.stderr?.destroy()
  await flood(10)
  expect(await stop()).toEqual([0, null])
})

it('keeps a terminal non-blocking, because another agent may be writing to it', async (context) => {
  const { pid } = await start(context, 'terminal')
  const flags = /^flags:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/fdinfo/2`, 'utf8'))?.[1] as string
  expect(Number(`0o${flags}`) & constants.O_NONBLOCK).not.toBe(0)
})

it('exits with 0 after its terminal has hung up', async (context) => {
  const path = join(root, 'status')
  const shell = ['sh', '-c', 'trap "" HUP; "$@"; echo $? > "$0"', path, process.execPath]
  const { child, flood, stop } = await start(context, 'terminal', shell)
  child.kill('SIGKILL')
  await once(child, 'exit')
  await flood(2).finally(stop)
  const status = (): string => readFileSync(path, { encoding: 'utf8', flag: 'a+' })
  await waitUntil('the agent has exited', () => status() !== '')
  expect(status()).toBe('0\n')
})

it('exits with its own code if its terminal hangs up while it starts', async () => {
  const path = join(root, 'early-status')
  const wait = '--import=data:text/javascript,import{isatty}from"node:tty";console.log("waiting");while(isatty(1));'
  const shell = ['sh', '-c', 'trap "" HUP; "$@"; echo $? > "$0"', path, 'setsid', process.execPath, wait]
  const output = OUTPUTS['terminal']?.([...shell, HEARSAY, 'agent', '--unknown'], '') as Output
  await waitUntil('Node.js has started', () => output.read().includes('waiting')).finally(() =>
    output.child.kill('SIGKILL'),
  )
  const status = (): string => readFileSync(path, { encoding: 'utf8', flag: 'a+' })
  await waitUntil('the agent has exited', () => status() !== '')
  expect(status()).toBe('2\n')
})

it('keeps the exit code of an error that it cannot print', () => {
  const command = [process.execPath, HEARSAY, 'agent', '--unknown']
  expect(spawnSync('sh', ['-c', 'exec "$0" "$@" 2> /dev/full', ...command]).status).toBe(2)
})
