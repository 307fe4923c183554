import { setTimeout as sleep } from 'node:timers/promises'
import { AgentClient } from '../../packages/agent/src/cli/agent-client.ts'
import { TestProcess } from '../../test/support/child-process.ts'
import { freePorts } from '../../test/support/free-ports.ts'
import { HEARSAY } from '../../test/support/project.ts'
import { residentMiB } from '../support/process-cost.ts'

// `npm run bench -- idle-memory`: the resident memory of three agents with DNS, a minute after each kind of first use.

const PROBE_INTERVAL_MS = 5000
const PHASE_MS = 60_000

const ports = (await freePorts(6)).map((port) => `127.0.0.1:${port}`)
const agents = ports.slice(0, 3).map((bind, i) => {
  const http = ports[3 + i] as string
  const flags = `--name n${i} --bind ${bind} --http ${http} --dns 127.0.0.1:0 --join ${ports[0]}`
  return { http, program: new TestProcess(process.execPath, [HEARSAY, 'agent', ...flags.split(' ')]) }
})

async function get(http: string, path: string): Promise<void> {
  const response = await fetch(`http://${http}${path}`)
  if (!response.ok) throw new Error(`${path}: ${await response.text()}`)
  await response.arrayBuffer()
}

async function measure(title: string, use: (http: string) => Promise<unknown>): Promise<void> {
  for (const { http } of agents) await use(http)
  for (let ms = 0; ms < PHASE_MS; ms += PROBE_INTERVAL_MS) {
    await sleep(PROBE_INTERVAL_MS)
    for (const { http } of agents) await get(http, '/v1/hearsay/health/ready')
  }
  const sizes = agents.map(({ program }) => residentMiB(program.child.pid as number).toFixed(1))
  process.stdout.write(`${title}: ${sizes.join(', ')} MiB\n`)
}

try {
  await measure('with health probes only', () => Promise.resolve())
  await measure('after a scrape of /metrics', (http) => get(http, '/metrics'))
  await measure('after a request to the native API', (http) => new AgentClient(http).members())
} finally {
  await Promise.all(agents.map(({ program }) => program.kill()))
}
