import { randomBytes, randomUUID } from 'node:crypto'
import { BUILT_IN } from '../../../packages/hearsay/src/features/rpc/index.ts'
import { Resolver } from 'node:dns/promises'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { FOLDERS } from '../../../packages/agent/src/kv/strong-reader.ts'
import { CALL, METHODS, OUTCOME, PULL } from '../../../packages/hearsay/src/features/federation/wire.ts'
import { RpcServer } from '../../../packages/hearsay/src/features/rpc/server.ts'
import { QueryEngine } from '../../../packages/hearsay/src/features/serf/query-engine.ts'
import { createKeyPair, createNode, type HearsayNode, issueCertificate } from '../../../packages/hearsay/src/index.ts'
import { catalog, embeddedStore, federation, shardedMap, store } from '../../../packages/hearsay/src/plugins.ts'
import { TestProcess } from '../../support/child-process.ts'
import { freePorts } from '../../support/free-ports.ts'
import { builtScript, HEARSAY } from '../../support/project.ts'
import { waitUntil } from '../../support/wait-until.ts'
import { type Attack, PAGE } from './attacks.ts'
import { type HostileCatalog, RAW_CATALOG } from './catalogs.ts'

/** The hostile peer's role. A member also poses as a gateway, and serves the strong store. */
export type Role = 'member' | 'strict member' | 'datacenter'

const DEADLINE_MS = 45_000
const SAFE_TYPE = /^(?:application\/(?:json|x-ndjson)|text\/plain; charset=utf-8)/
const SAFE_HEADER =
  /^(?:date|connection|keep-alive|cache-control|transfer-encoding|content-(?:type|length|security-policy)|x-content-type-options|x-consul-(?:index|knownleader|lastcontact|effective-consistency))$/
/** The hostile member, which is certified as a gateway. */
export const MALLORY = 'hearsay-gateway-mallory'
const bind = '127.0.0.1:0'
const secret = (): string => randomBytes(32).toString('base64')

/** A real agent process, and a peer whose responses can be replaced. */
export class Scene {
  readonly role: Role
  /** The key of the pool that the agent shares with the peer. */
  readonly key: string = secret()
  readonly problems: Set<string> = new Set()
  /** The methods and queries that the peer has received. */
  readonly received: Set<string> = new Set()
  longestStallMs = -1
  responses = 0
  /** A service name that is new for each attack, so that the agent has no copy of it. */
  service = ''
  readonly #token = secret()
  /** The LAN key, if the peer is another datacenter. */
  readonly #otherKey = secret()
  readonly #folder = mkdtempSync(join(tmpdir(), 'hearsay-peers-'))
  readonly #nodes: { close(): Promise<unknown> }[] = []
  readonly #pending: Promise<unknown>[] = []
  #armed: { method: string; attack: Attack; hitAt?: number } | undefined
  #step = ''
  #isInvalidSessionGone = async (): Promise<boolean> => true
  #http = ''
  #dns = ''
  #gossip = ''
  readonly #operator = createKeyPair()
  #agent: TestProcess | undefined
  #peer: Pick<HearsayNode, 'request' | 'setTags'> | undefined

  constructor(role: Role) {
    this.role = role
  }

  /** The query string that selects the shared pool. */
  get pool(): string {
    return this.role === 'datacenter' ? '?wan=true' : ''
  }

  /** Starts the agent and the peer. Start one scene at a time. */
  async start(): Promise<void> {
    const [http = '', dns = '', gossip = ''] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`)
    this.#http = http
    this.#dns = dns
    this.#gossip = gossip
    const isWan = this.role === 'datacenter'
    const args = ['--name', 'victim', '--datacenter', 'paris', '--bind', gossip, '--http', http, '--dns', dns]
    args.push(
      '--token-dir',
      this.#folder,
      '--token-file',
      this.#file('token', this.#token),
      ...(await this.#startPeer()),
    )
    const env = {
      ...(isWan ? { HEARSAY_KEY: this.#otherKey, HEARSAY_WAN_KEY: this.key } : { HEARSAY_KEY: this.key }),
      NODE_OPTIONS: `--import=${pathToFileURL(builtScript('test/e2e/hostile-peers/stall-monitor-process.js')).href}`,
    }
    this.#agent = new TestProcess(process.execPath, [HEARSAY, 'agent', ...args], env, (line) => this.#onLine(line))
    await this.recovered()
  }

  /** Waits for all requests, and until the agent serves the peer's honest answers. */
  async recovered(): Promise<void> {
    await Promise.all(this.#pending)
    if (this.#step !== '') await this.#until('the agent ends an invalid session', this.#isInvalidSessionGone)
    const url = `http://${this.#http}/v1/catalog/nodes?dc=london`
    await this.#until('the agent reaches london', () =>
      fetch(url).then(
        ({ ok }) => ok,
        () => false,
      ),
    )
  }

  /**
   * Answers a method with an attack until the agent has sent it.
   * @param isSustained - Whether the attack goes on for as long as the agent asks for more.
   */
  async attack(method: string, attack: Attack, trigger: () => Promise<unknown>, isSustained = false): Promise<void> {
    const armed: { method: string; attack: Attack; hitAt?: number } = { method, attack }
    this.#armed = armed
    this.#step = `${method}, ${attack.name}`
    this.service = `s${this.#pending.length}`
    let triggeredAt = -Infinity
    await this.#until(`the agent sends ${this.#step}`, () => {
      if (armed.hitAt === undefined && performance.now() - triggeredAt > 1000) {
        triggeredAt = performance.now()
        this.#pending.push(trigger())
      }
      return armed.hitAt !== undefined
    })
    await Promise.race([this.#pending.at(-1), ...(isSustained ? [] : [sleep(200)])])
    if (isSustained) await this.#until('the agent stops asking', () => performance.now() - (armed.hitAt ?? 0) > 300)
    this.#armed = undefined
    await this.http('hearsay/health/live')
  }

  /** Replaces the peer with a member that publishes a catalog, changes its node, restarts with other entries and leaves. */
  async publish(hostile: HostileCatalog, failsFirst: boolean): Promise<void> {
    await Promise.all(this.#nodes.splice(0).map((node) => node.close()))
    const { name, entries, isOfNodes, isTooLarge } = hostile
    const strict = this.role === 'strict member' && { strict: this.#identity(name) }
    const options = { name, bind: `127.0.0.1:${(await freePorts(1))[0]}`, key: this.key, ...strict }
    const isRefused = () => isTooLarge === true && this.#agent?.output.includes(`catalog entries of ${name}`) === true
    const step = async (what: string, expected: string, act: () => unknown): Promise<void> => {
      this.#step = `the catalog "${name}" ${what}`
      await act()
      await this.#until(this.#step, async () => {
        const response = await fetch(`http://${this.#http}/v1/health/node/${name}-probe`, {
          headers: { connection: 'close' },
        })
        return new RegExp(expected).test(await response.text()) || isRefused()
      })
      await this.http('catalog/services')
    }
    for (const run of isTooLarge ? [0] : [0, 1]) {
      const node = await createNode({ ...options, plugins: [RAW_CATALOG] })
      this.#nodes.push(node)
      const describe = (address: string): void => {
        node.write(`${name}\n`, { address })
        node.write(`${name}-probe\n`, { address, checks: [{ id: address, status: 'passing' }] })
      }
      node.write('', [3_600_000, false])
      describe(`first-${run}`)
      for (let i = run * entries; i < (run + 1) * entries; i++)
        node.write(isOfNodes ? `n${i}\n` : `${name}\n${i}`, hostile.value(i))
      await step(run === 0 ? 'arrives' : 'restarts', `first-${run}`, () => node.join(this.#gossip))
      if (isTooLarge || run === 1) return step('leaves', '^\\[\\]', () => node.leave())
      await step('changes', 'moved-9', async () => {
        for (let i = 0; i < 10; i++) await sleep(60, describe(`moved-${i}`))
      })
      await step('fails', failsFirst ? 'critical' : '', () => node.close())
    }
  }

  /** Sends a hostile request to the agent. */
  async send(method: string, name: string, payload: Uint8Array): Promise<void> {
    this.#step = `a request for ${method}, ${name}`
    const agent = this.role === 'datacenter' ? 'victim.paris' : 'victim'
    const call = { datacenter: 'paris', method, payload, timeoutMs: 5000, idempotent: true }
    const isCall = this.role === 'datacenter' && method.startsWith('hearsay.agent.')
    const request = this.#peer?.request(agent, isCall ? METHODS.call : method, isCall ? CALL.encode(call) : payload)
    const response = await request?.catch((error: Error & { code: string }) => {
      if (error.code === 'ERR_NO_SUCH_MEMBER') throw error
      return error.message
    })
    this.#scan('a response', response ?? '')
  }

  /** Calls the agent's API with its full-control token, and inspects the response. */
  async http(path: string, method = 'GET', body?: unknown): Promise<void> {
    const step = this.#step
    const fail = (problem: string): void => void this.problems.add(`${step}: /v1/${path} ${problem}`)
    try {
      const response = await fetch(`http://${this.#http}/v1/${path}`, {
        method,
        headers: { authorization: `Bearer ${this.#token}`, 'content-type': 'application/json', connection: 'close' },
        ...(body !== undefined && { body: JSON.stringify(body) }),
        redirect: 'manual',
        signal: AbortSignal.timeout(DEADLINE_MS),
      })
      const text = await response.text()
      const type = response.headers.get('content-type') ?? 'no type'
      const isDownload = path.startsWith('hearsay/map/backup') && type === 'application/octet-stream'
      if (text !== '' && !isDownload && !SAFE_TYPE.test(type)) fail(`was served as ${type}`)
      if (response.status >= 300 && response.status < 400) fail('was redirected')
      if (text.includes('ERR_INTERNAL')) fail(`failed with ${text.slice(0, 200)}`)
      for (const [name] of response.headers) if (!SAFE_HEADER.test(name)) fail(`has the header ${name}`)
    } catch (error) {
      fail(`got no response: ${String(error)}`)
    }
  }

  async dns(name: string, type: string): Promise<void> {
    const resolver = new Resolver({ timeout: 5000, tries: 3 }) // a reused one shortens its timeout
    resolver.setServers([this.#dns])
    await resolver.resolve(name, type).catch(({ code }) => code === 'ETIMEOUT' && this.#fail('DNS timed out'))
  }

  changeTags(): void {
    this.#peer?.setTags({ step: String(this.#pending.length) })
  }

  async close(): Promise<void> {
    await this.#agent?.kill()
    await Promise.all(this.#nodes.map((node) => node.close()))
    rmSync(this.#folder, { recursive: true })
  }

  #identity(name: string) {
    const { publicKey, privateKey } = createKeyPair()
    const certificate = issueCertificate({ name, publicKey, operatorKey: this.#operator.privateKey })
    return { privateKey, certificate, operators: [this.#operator.publicKey] }
  }

  /** Returns the flags that connect the agent to the peer. */
  async #startPeer(): Promise<string[]> {
    const pool = { bind, profile: 'wan', label: 'wan', key: this.key } as const
    const startLondon = async () => {
      const wan = await createNode({ ...pool, name: 'mallory.london' })
      const node = await createNode({ bind, plugins: [catalog({ datacenter: 'london' }), federation({ wan })] })
      node.federation.handle('hearsay.agent.consul', () => `{"status":200,"headers":{"X-Consul-Index":"1"}}\n${PAGE}`)
      node.federation.handle('hearsay.agent.node', () =>
        JSON.stringify([{ ...node.catalog.view.nodes()[0], name: 'db', meta: { rack: '1' } }]),
      )
      this.#nodes.push(node, wan)
      this.#peer = wan
      return wan.address
    }
    if (this.role === 'datacenter') return ['--wan-bind', bind, '--wan-join', await this.#intercepted(startLondon)]
    const wan = await createNode({ ...pool, name: 'mallory.paris', join: await startLondon() })
    const isStrict = this.role === 'strict member'
    const address = await this.#intercepted(async () => {
      const node = await createNode({
        name: MALLORY,
        bind,
        key: this.key,
        ...(isStrict && { strict: this.#identity(MALLORY) }),
        plugins: [
          store(),
          catalog({ datacenter: 'paris' }),
          federation({ wan }),
          shardedMap(),
          embeddedStore({ server: MALLORY }),
        ],
      })
      this.#nodes.push(node, wan)
      this.#peer = node
      node.handle('hearsay.agent.kv', (id) => id, { [BUILT_IN]: true } as object)
      // A session that lacks most fields.
      const value = Buffer.from('{"node":"victim","agent":"victim"}')
      const key = `${FOLDERS.session}${randomUUID()}`
      await node.strongStore.transact({
        operations: [
          { type: 'put', key, value },
          { type: 'put', key: `${key}/valid`, value: Buffer.of() },
        ],
      })
      this.#isInvalidSessionGone = async () => (await node.strongStore.read({ key })).entries.length === 0
      await node.shardedMap('m').set('k', 'value')
      await node.store('s', { conflicts: { 'a/': 'all' } })
      await node.topic('t').publish('message')
      return node.address
    })
    const { privateKey, certificate } = this.#identity('victim')
    const strict = [
      `--strict-key-file=${this.#file('key', privateKey)}`,
      `--strict-certificate-file=${this.#file('certificate', certificate)}`,
      `--strict-operator=${this.#operator.publicKey}`,
    ]
    return ['--join', address, '--strong-store', `embedded:${MALLORY}`, ...(isStrict ? strict : [])]
  }

  /** Wraps every rpc and query handler of the nodes that `start` creates. */
  async #intercepted<T>(start: () => Promise<T>): Promise<T> {
    const rpc = RpcServer.prototype
    const queries = QueryEngine.prototype
    const handle = Reflect.get(rpc, 'handle')
    const handleQuery = Reflect.get(queries, 'handle')
    const answer = this.#answer.bind(this)
    const observe = this.#observe.bind(this)
    rpc.handle = function (this: RpcServer, method, handler) {
      this.onRequest = (peer, from, request) => {
        if (from.startsWith('victim')) observe(request.method, request.payload)
        rpc.onRequest.call(this, peer, from, request)
      }
      return handle.call(this, method, (payload, call) =>
        call.from.startsWith('victim')
          ? answer(method, payload, async () => handler(payload, call))
          : handler(payload, call),
      )
    }
    queries.handle = function (this: QueryEngine, name, handler) {
      handleQuery.call(this, name, async (payload, maxBytes) => {
        observe(name, payload)
        const honest = async () => (await handler(payload, maxBytes)) ?? new Uint8Array()
        return (await answer(name, payload, honest).catch(() => Buffer.from(PAGE))).subarray(0, maxBytes)
      })
    }
    return start().finally(() => {
      rpc.handle = handle
      queries.handle = handleQuery
    })
  }

  async #answer(method: string, request: Uint8Array, honest: () => Promise<Uint8Array>): Promise<Uint8Array> {
    const armed = this.#armed
    const isNested = method === METHODS.call && CALL.decode(request).method === armed?.method
    const isOtherCopy = method === METHODS.pull && PULL.decode(request).scope.service !== this.service
    if (armed === undefined || isOtherCopy || (method !== armed.method && !isNested)) return honest()
    const response = await honest()
    armed.hitAt = performance.now()
    this.responses++
    if (!isNested) return armed.attack.answer(response, request)
    const outcome = OUTCOME.decode(response)
    return OUTCOME.encode({ ...outcome, payload: await armed.attack.answer(outcome.payload, request) })
  }

  #observe(method: string, payload: Uint8Array): void {
    this.received.add(method)
    if (method === METHODS.call) this.received.add(CALL.decode(payload).method)
    this.#scan(`a request for ${method}`, payload)
  }

  #scan(place: string, content: Uint8Array | string): void {
    const bytes = Buffer.from(content)
    for (const text of [this.#token, this.#otherKey])
      if (
        [text, encodeURIComponent(text), btoa(text), Buffer.from(text, 'base64')].some((form) => bytes.includes(form))
      )
        this.problems.add(`${place} reveals a credential`)
  }

  #onLine(line: string): void {
    this.#scan('the log', line)
    if (line.includes('ERR_INTERNAL')) this.#fail(line.slice(0, 300))
    if (!line.startsWith('stall ')) return
    const ms = this.#step === '' ? 0 : Number(line.slice(6)) // start-up does not count
    this.longestStallMs = Math.max(this.longestStallMs, ms)
    if (ms >= 1000) this.#fail(`the event loop was blocked for ${ms} ms`)
  }

  #until(description: string, test: () => boolean | Promise<boolean>): Promise<unknown> {
    const { child } = this.#agent as TestProcess
    const poll = (): boolean | Promise<boolean> => {
      if (child.exitCode === null && child.signalCode === null) return test()
      throw new Error(`the agent exited at ${this.#step}: ${this.#agent?.output.slice(-1500)}`)
    }
    return waitUntil(description, poll, { timeoutMs: DEADLINE_MS })
  }

  #fail(problem: string): void {
    this.problems.add(`${this.#step}: ${problem}`)
  }

  #file(name: string, text: string): string {
    writeFileSync(join(this.#folder, name), text, { mode: 0o600 })
    return join(this.#folder, name)
  }
}
