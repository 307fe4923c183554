import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { HandlerStats, InfoResponse } from '../../../packages/agent/src/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { HearsayAgent } from '../../support/hearsay-agent.ts'
import { waitUntil } from '../../support/wait-until.ts'
import type { Report } from '../../verify/check.ts'

/** Each script records its pids as file names, and ignores SIGTERM where it can. */
const SCRIPTS = {
  hang: `trap '' TERM; touch $$; while :; do sleep 1; done`,
  fork: `(trap '' TERM; while :; do sleep 1; done) & touch $$ $!`,
  flood: `touch $$; exec head -c 1073741824 /dev/zero`,
  good: `touch good`,
} as const

type Script = keyof typeof SCRIPTS

/** Far less than the gigabyte of output that the agent must not buffer, in MiB. */
const MAX_GROWTH_MIB = 128

/** Runs an agent whose handlers misbehave, several times each. */
export async function badHandlers(times: number, report: Report, signal: AbortSignal): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'hearsay-bad-handlers-'))
  const [port = 0, httpPort = 0] = await freePorts(2)
  const agent = new HearsayAgent({ name: 'host', port, httpPort, args: ['--config', configIn(folder)] })
  try {
    await agent.start()
    const before = memoryMib(agent)
    for (let i = 0; i < times; i++) {
      signal.throwIfAborted()
      report.progress(`round ${i + 1} of ${times}`)
      await misbehave(agent, i + 1)
    }
    verify(agent, await handlersOf(agent), folder, times, report)
    const growth = memoryMib(agent) - before
    report.figure('the agent’s memory has grown by', growth, 'MiB')
    report.expect(growth < MAX_GROWTH_MIB, `the agent’s memory has grown by ${growth} MiB`)
  } finally {
    await agent.kill()
    rmSync(folder, { recursive: true, force: true })
  }
}

function configIn(folder: string): string {
  const handlers = Object.entries(SCRIPTS).map(([name, script]) => {
    return {
      on: `user:${name}`,
      run: ['sh', '-c', `cd ${folder}; ${script}`],
      timeoutMs: name === 'hang' ? 500 : 60_000,
    }
  })
  const path = join(folder, 'hearsay.json')
  writeFileSync(path, JSON.stringify({ handlers }))
  return path
}

async function handlersOf(agent: HearsayAgent): Promise<readonly HandlerStats[]> {
  return ((await agent.get('info')) as InfoResponse).handlers
}

/** Fires an event for each handler and waits until all have exited. */
async function misbehave(agent: HearsayAgent, round: number): Promise<void> {
  for (const name of Object.keys(SCRIPTS)) await agent.event(name, '')
  const haveEnded = async (): Promise<boolean> => (await handlersOf(agent)).every(({ runs }) => runs === round)
  await waitUntil('every handler has exited', haveEnded, { timeoutMs: 60_000, seen: () => handlersOf(agent) })
}

function verify(
  agent: HearsayAgent,
  stats: readonly HandlerStats[],
  folder: string,
  times: number,
  report: Report,
): void {
  const of = (script: Script): HandlerStats | undefined => stats.find(({ on }) => on === `user:${script}`)
  report.figure('handlers that hung and were killed', of('hang')?.timeouts ?? 0)
  report.figure('handlers whose leftover child was killed', of('fork')?.failures ?? 0)
  report.figure('handlers that printed 1 GB and were killed', of('flood')?.floods ?? 0)
  report.expect(of('hang')?.timeouts === times, 'a handler that hung was not counted as a timeout')
  report.expect(of('fork')?.failures === times, 'a handler that left a child was not counted as failed')
  report.expect(of('flood')?.floods === times, 'a handler that printed 1 GB was not counted as a flood')
  report.expect(of('good')?.failures === 0, 'a well-behaved handler was counted as failed')
  for (const words of ['timed out', 'left a process running', 'wrote more than 1 MiB'])
    report.expect(agent.process.output.includes(words), `the log does not say that a handler ${words}`)
  const left = readdirSync(folder).filter((name) => /^\d+$/.test(name) && commandOf(name).includes(folder))
  report.figure('processes left', left.length)
  report.expect(left.length === 0, `still running: ${left.join(', ')}`)
}

/** Returns a process's command line, to detect pid reuse. It is empty if the process has exited. */
function commandOf(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8')
  } catch {
    return ''
  }
}

/** Returns the peak resident memory of the agent, in MiB. */
function memoryMib(agent: HearsayAgent): number {
  const status = readFileSync(`/proc/${agent.process.pid}/status`, 'utf8')
  return Math.round(Number(/VmHWM:\s+(\d+)/.exec(status)?.[1]) / 1024)
}
