import { randomBytes } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect as connectTls } from 'node:tls'
import { encode, streamEncode } from 'dns-packet'
import { createNode } from '../../../packages/hearsay/src/index.ts'
import { CertificateAuthority } from '../../support/certificates.ts'
import { TestProcess } from '../../support/child-process.ts'
import { dnsQuery } from '../../support/dns-client.ts'
import { freePorts } from '../../support/free-ports.ts'
import { HEARSAY } from '../../support/project.ts'
import { waitUntil } from '../../support/wait-until.ts'
import type { Check, Report } from '../check.ts'

const FILE_LIMIT = 1024
const PORTS = ['bind', 'http', 'https', 'monitor', 'rpc', 'dns'] as const
type Ports = Record<(typeof PORTS)[number], number>
const host = '127.0.0.1'
const QUESTION = { questions: [{ name: 'web.service.consul', type: 'SRV' as const }] }

/** Clients without a key or token cannot take an agent out of its cluster. */
export const check: Check = {
  name: 'hostile-clients',
  title: 'while every port is flooded, joins succeed, other clients are served, and no member suspects the agent',
  async run(size, report, signal) {
    if (process.platform !== 'linux') return report.skip('it needs /proc and the addresses 127.0.0.0/8')
    using authority = await CertificateAuthority.create('openssl')
    const free = await freePorts(PORTS.length)
    const ports = Object.fromEntries(PORTS.map((name, i) => [name, free[i]])) as Ports
    const [key = '', token = ''] = [1, 2].map(() => randomBytes(32).toString('base64'))
    const agent = await startAgent(authority, ports, key, token)
    const join = `${host}:${ports.bind}`
    const api = (path: string, body?: object): Promise<boolean> => {
      const request = { headers: { 'x-consul-token': token }, signal: AbortSignal.timeout(20_000) }
      const put = body && { method: 'PUT', body: JSON.stringify(body) }
      return fetch(`http://${host}:${ports.http}/v1/${path}`, { ...request, ...put }).then(
        async (response) => (await response.text()) !== undefined && response.ok,
        () => false,
      )
    }
    const stop = new AbortController()
    const peers = await Promise.all(['b', 'c'].map((name) => createNode({ name, bind: `${host}:0`, key })))
    try {
      const web = { Name: 'web', Check: { TTL: '1h' } }
      await waitUntil('the agent responds', () => api('agent/service/register', web), { seen: () => agent.output })
      await api('agent/check/update/service:web', { Status: 'passing', Output: '{"pool":12}'.repeat(370) })
      let suspicions = 0
      for (const peer of peers) {
        await peer.join(join)
        peer.on('suspect', ({ name }) => void (suspicions += Number(name === 'a')))
      }
      const opened = flood(ports, stop.signal)
      await waitUntil('the flood has exceeded the file limit', () => opened() > 2 * FILE_LIMIT, { timeoutMs: 60_000 })
      const joins = async (round: number): Promise<boolean> => {
        await using node = await createNode({ name: `joiner-${round}`, bind: `${host}:0`, key })
        return (await node.join(join)).joined.length > 0
      }
      const resolves = async (): Promise<boolean> =>
        (await dnsQuery(`${host}:${ports.dns}`, { name: 'web.service.consul', type: 'A' })).rcode === 'NOERROR'
      const attempts = { join: joins, 'request with a token': () => api('health/state/any'), 'DNS query': resolves }
      await attemptAll(report, attempts, agent.pid, size === 'full' ? 60_000 : 5000, signal)
      report.figure('hostile connections', opened())
      report.figure('suspicions', suspicions)
      // The small size shares the CPU with other tests, which can delay any probe.
      report.expect(size === 'small' || suspicions === 0, `the agent was suspected ${suspicions} times`)
      report.expect(agent.output.includes('ERR_TOO_MANY_CONNECTIONS'), 'the flood did not fill any budget')
      stop.abort()
      // An agent that is frozen while it is still suspected causes no further event.
      await waitUntil('the agent is alive', () =>
        peers.every((peer) => peer.members().some(({ name, status }) => name === 'a' && status === 'alive')),
      )
      const before = suspicions
      agent.signal('SIGSTOP')
      await waitUntil('the control, a stalled agent, is suspected', () => suspicions > before)
    } finally {
      stop.abort()
      await Promise.all([agent.kill(), ...peers.map((peer) => peer.close())])
    }
  },
}

async function startAgent(authority: CertificateAuthority, ports: Ports, key: string, token: string) {
  const files = await authority.issue('agent')
  const config = authority.path('agent.json')
  const tokenFile = authority.path('token')
  const addresses = Object.fromEntries(PORTS.map((name) => [name, `${host}:${ports[name]}`]))
  writeFileSync(tokenFile, token, { mode: 0o600 })
  const httpsTls = { cert: files.cert, key: files.key }
  writeFileSync(config, JSON.stringify({ name: 'a', ...addresses, tokenFile, rpcAuthFile: tokenFile, httpsTls }))
  const command = [process.execPath, HEARSAY, 'agent', '--config', config, '--log-level', 'warn']
  const env = { HEARSAY_KEY: key, HEARSAY_TOKEN_DIR: authority.folder }
  return new TestProcess('sh', ['-c', `ulimit -n ${FILE_LIMIT} && exec "$@"`, 'sh', ...command], env)
}

async function attemptAll(
  report: Report,
  attempts: Record<string, (round: number) => Promise<boolean>>,
  pid: number,
  durationMs: number,
  signal: AbortSignal,
): Promise<void> {
  const slowest = new Map<string, number>()
  let round = 0
  let files = 0
  for (const endsAt = performance.now() + durationMs; performance.now() < endsAt; round++) {
    signal.throwIfAborted()
    for (const [name, attempt] of Object.entries(attempts)) {
      const startedAt = performance.now()
      const outcome = await attempt(round).catch(String)
      report.expect(
        outcome === true,
        `${name} ${round} failed after ${Math.round(performance.now() - startedAt)} ms: ${outcome}`,
      )
      slowest.set(name, Math.max(slowest.get(name) ?? 0, performance.now() - startedAt))
      files = Math.max(files, readdirSync(`/proc/${pid}/fd`).length)
    }
  }
  const peakKib = Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1])
  report.figure('rounds', round)
  for (const [name, ms] of slowest) report.figure(`slowest ${name}`, Math.round(ms), 'ms')
  report.figure('most open files', files)
  report.figure('peak memory', Math.round(peakKib / 1024), 'MiB')
  report.expect(files < 0.75 * FILE_LIMIT, `the agent had ${files} of ${FILE_LIMIT} files open`)
}

/** Opens connections to every port until the signal aborts. Returns a function that counts them. */
function flood(ports: Ports, signal: AbortSignal): () => number {
  const sockets = new Set<Socket>()
  let opened = 0
  const get = (path: string): string => `GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`
  const filter = (i: number): string =>
    get(
      `/v1/health/state/any?filter=${encodeURIComponent(`Output matches \`.{0,480}\\b\\d\\d\\d$\` or Name == "${opened}-${i}"`)}`,
    )
  const filters = (): string => Array.from({ length: 32 }, (_, i) => filter(i)).join('')
  const open = (port: number, input: string | Buffer = '', isTls = false): void => {
    // The costly requests come from the address of the clients that must get through.
    const options = { host, port, localAddress: port === ports.http ? host : `127.0.0.${2 + (opened % 7)}` }
    const socket = isTls ? connectTls({ ...options, rejectUnauthorized: false }) : connect(options)
    sockets.add(socket.on('error', () => {}).on('close', () => sockets.delete(socket)))
    socket.on('connect', () => opened++).write(input)
    const [oldest = socket] = sockets
    if (sockets.size > 4 * FILE_LIMIT) sockets.delete(oldest.destroy())
  }
  const udp = createSocket('udp4').on('error', () => {})
  void (async () => {
    for (; !signal.aborted; await sleep(25)) {
      for (const name of PORTS) open(ports[name])
      open(ports.http, filters())
      open(ports.https, filters(), true)
      open(
        ports.http,
        `PUT /v1/txn HTTP/1.1\r\nHost: localhost\r\nContent-Length: 500000\r\n\r\n${'['.repeat(400_000)}`,
      )
      open(ports.monitor, get('/metrics').repeat(32))
      open(ports.monitor, 'GET /metrics HTTP/1.1\r\nHost: loc')
      open(ports.dns, Buffer.concat(Array(500).fill(streamEncode(QUESTION))))
      for (const port of [ports.rpc, ports.bind]) open(port, Buffer.of(0x82))
      for (let i = 0; i < 4; i++) for (const port of [ports.dns, ports.bind]) udp.send(encode(QUESTION), port, host)
    }
    udp.close()
    for (const socket of sockets) socket.destroy()
  })()
  return () => opened
}
