import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import type { KubeObject, Resource } from '../../../packages/agent/src/kubernetes/objects.ts'
import type { ClusterEvent, FakeCluster } from './fake-cluster.ts'

/** Small, so that every list has several pages. */
const PAGE_SIZE = 2

/** Writes a kubeconfig file for one server and token. */
export function writeKubeconfig(file: string, cluster: object, token: string): string {
  const contexts = [{ name: 'test', context: { cluster: 'test', user: 'test' } }]
  const config = { clusters: [{ name: 'test', cluster }], users: [{ name: 'test', user: { token } }], contexts }
  writeFileSync(file, JSON.stringify({ apiVersion: 'v1', kind: 'Config', 'current-context': 'test', ...config }))
  return file
}

/** Serves a {@link FakeCluster} over HTTP, with the faults that are hard to provoke in a real API server. */
export class FakeApiServer implements Disposable {
  readonly #folder = mkdtempSync(join(tmpdir(), 'hearsay-kubernetes-'))
  readonly kubeconfig: string = join(this.#folder, 'kubeconfig')
  /** Each request so far, as `VERB RESOURCE`. */
  readonly requests: string[] = []
  /** The requests that RBAC denies. */
  readonly forbidden: Set<string> = new Set()
  readonly #cluster: FakeCluster
  readonly #server = createServer((request, response) => void this.#handle(request, response))
  readonly #watches = new Set<() => void>()
  #compactedAt = 0
  #isDown = false

  constructor(cluster: FakeCluster) {
    this.#cluster = cluster
  }

  async listen(): Promise<this> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening')
    const server = `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
    writeKubeconfig(this.kubeconfig, { server, 'insecure-skip-tls-verify': true }, 'token')
    return this
  }

  /** While the server is down, it resets all connections. */
  setDown(isDown: boolean): void {
    this.#isDown = isDown
    if (isDown) this.#server.closeAllConnections()
  }

  /** Ends all watches normally. */
  endWatches(): void {
    for (const end of this.#watches) end()
  }

  /** Forgets the history, so that a watch from an earlier version gets 410 Gone. */
  compact(): void {
    this.#compactedAt = this.#cluster.events.length
  }

  [Symbol.dispose](): void {
    this.#server.close().closeAllConnections()
    rmSync(this.#folder, { recursive: true })
  }

  async #handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = await text(request).catch(() => undefined)
    if (this.#isDown || body === undefined) return void response.destroy()
    const { pathname, searchParams: query } = new URL(request.url ?? '', 'http://server')
    const [, namespace = '', kind, name = ''] = /v1(?:\/namespaces\/([^/]+))?\/(\w+)\/?(.*)/.exec(pathname) ?? []
    const resource = kind as Resource
    const write = ({ POST: 'create', PATCH: 'patch', DELETE: 'delete' } as const)[request.method as 'POST'] as
      | 'create'
      | 'delete'
      | undefined
    const verb = write ?? (query.has('watch') ? 'watch' : 'list')
    const reply = (status: number, value: object): void => void response.writeHead(status).end(JSON.stringify(value))
    this.requests.push(`${verb} ${resource}`)
    if (this.forbidden.has(`${verb} ${resource}`))
      return reply(403, { message: `User "test" cannot ${verb} resource "${resource}"` })
    if (verb === 'watch') return this.#watch(resource, Number(query.get('resourceVersion')), response)
    if (verb === 'list') return reply(200, this.#page(resource, query.get('continue') ?? ''))
    const sent = JSON.parse(body) as KubeObject & { preconditions: object }
    const object = verb === 'delete' ? { metadata: { namespace, name, ...sent.preconditions } } : sent
    reply(this.#cluster.apply({ verb, resource, object }), {})
  }

  /** The token holds the rest of the list, so that all pages have one version. */
  #page(resource: Resource, token: string): object {
    const first = [String(this.#cluster.events.length), [...this.#cluster.objects[resource].values()]]
    const [resourceVersion, items] = (token === '' ? first : this.#lists[Number(token)]) as [string, KubeObject[]]
    const next = items.length > PAGE_SIZE ? String(this.#lists.push([resourceVersion, items.slice(PAGE_SIZE)]) - 1) : ''
    return { metadata: { resourceVersion, continue: next }, items: items.slice(0, PAGE_SIZE) }
  }

  readonly #lists: [string, KubeObject[]][] = []

  #watch(resource: Resource, version: number, response: ServerResponse): void {
    response.flushHeaders()
    if (version < this.#compactedAt)
      return void response.end(`${JSON.stringify({ type: 'ERROR', object: { code: 410, message: 'too old' } })}\n`)
    const send = (event: ClusterEvent): void => {
      if (event.resource === resource) response.write(`${JSON.stringify(event)}\n`)
    }
    const end = (): void => {
      this.#cluster.listeners.delete(send)
      this.#watches.delete(end)
      response.end()
    }
    this.#cluster.events.slice(version).forEach(send)
    this.#cluster.listeners.add(send)
    this.#watches.add(end)
    response.on('close', end)
  }
}
