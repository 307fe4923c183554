import { afterEach } from 'vitest'
import { type Agent, type AgentOptions, createAgent } from '../../packages/agent/src/index.ts'

/** A response of the Consul-compatible API. */
export interface Answer {
  readonly status: number
  readonly text: string
  readonly index: number
  readonly headers: Headers
}

/** An entry of `/v1/kv`. */
export interface Pair {
  readonly Key: string
  readonly Value: string | null
  readonly Session?: string
  readonly LockIndex: number
  readonly CreateIndex: number
  readonly ModifyIndex: number
}

const started: Agent[] = []

afterEach(async () => {
  await Promise.all(started.splice(0).map((agent) => agent.close()))
})

/** An agent that is closed after the test, with shorthands for its Consul-compatible API. */
export class KvAgent {
  readonly agent: Agent

  constructor(agent: Agent) {
    this.agent = agent
  }

  /** Starts an agent, and joins `seed` if it is given. */
  static async start(name: string, options: AgentOptions = {}, seed?: KvAgent): Promise<KvAgent> {
    const join = seed === undefined ? {} : { join: seed.agent.node.address }
    const local = { bind: '127.0.0.1:0', http: '127.0.0.1:0', serf: { leavePropagateMs: 20 } }
    const agent = await createAgent({ name, ...local, ...join, ...options })
    started.push(agent)
    if (seed !== undefined) await agent.node.ready()
    return new KvAgent(agent)
  }

  /** @param request - A method and a path after `/v1/`, such as `GET kv/a`. */
  async call(request: string, body?: string | object, token: string = this.agent.token): Promise<Answer> {
    const [method = '', path] = request.split(' ')
    const payload = typeof body === 'object' ? JSON.stringify(body) : (body ?? null)
    const options = { method, body: payload, headers: { 'x-consul-token': token } }
    const response = await fetch(`http://${this.agent.httpAddress}/v1/${path}`, options)
    const { status, headers } = response
    return { status, headers, text: await response.text(), index: Number(headers.get('x-consul-index')) }
  }

  /** Returns the body of a response. */
  async text(request: string, body?: string | object): Promise<string> {
    return (await this.call(request, body)).text.trim()
  }

  /** Returns a key's entry, or undefined for status 404. */
  async pair(key: string): Promise<Pair | undefined> {
    const { status, text } = await this.call(`GET kv/${key}`)
    return status === 404 ? undefined : (JSON.parse(text) as Pair[])[0]
  }

  /** Writes numbered keys directly to the strong store. */
  async fill(prefix: string, count: number, valueBytes: number): Promise<void> {
    const value = Buffer.alloc(valueBytes, 'v')
    const puts = Array.from(
      { length: count },
      (_, at) => ({ type: 'put', key: `consul/kv/${prefix}${at}`, value }) as const,
    )
    while (puts.length > 0)
      await this.agent.strongStore?.transact({ operations: puts.splice(0, valueBytes > 4096 ? 1 : 128) })
  }

  /** Creates a session, by default without a lock delay, and returns its id. */
  async session(settings: object = {}): Promise<string> {
    return (JSON.parse(await this.text('PUT session/create', { LockDelay: '0s', ...settings })) as { ID: string }).ID
  }
}
