import type { IncomingMessage, ServerResponse } from 'node:http'
import { badOption, checkOptions, checkValue, type NodeWarning, withMethods } from 'hearsay-common'
import type { WaitOptions } from 'hearsay-common/io'
import type { PartitionApi } from '../../features/partition/index.ts'
import type { Voting } from '../../features/quorum/index.ts'
import type { BaseNode } from '../../node/base-node.ts'
import { lifecycleOf } from '../../node/leave.ts'

/** The delay before `ready()` is called again after it has rejected, as it does during a disk failure. */
const RETRY_MS = 1000

/** Options for {@link createProbes}. */
export interface ProbeOptions {
  /**
   * The handles, such as stores and rings, that must be ready before the readiness probe passes. The probe always waits
   * for the node itself too. Default: none.
   */
  readonly waitFor?: readonly { readonly name?: string; ready(options: WaitOptions): Promise<unknown> }[] | undefined
}

/** Answers health probes with 200, or with 503 and the reason as text. */
export interface Probes {
  /** Middleware for `node:http` and Express. It answers `/livez` and `/readyz`, and calls `next` for other paths. */
  (request: IncomingMessage, response: ServerResponse, next: () => void): void
  /**
   * The liveness probe. It fails if the process needs a restart: the node has closed without leaving, or can join its
   * cluster only as a new machine.
   */
  readonly live: () => Response
  /**
   * The readiness probe. It fails until the node and the `waitFor` handles are ready, and fails again once a shutdown
   * or a leave begins. It also fails while a map, or a `waitFor` handle, lacks its quorum, unless the node has
   * current copies and no disk, so that a platform must not replace it. With the `partition` option, it
   * waits for the node's vote, unless the first majority needs more nodes.
   */
  readonly ready: () => Response
}

/** The methods and properties of a node that health probes and the shutdown handler use. */
export type ManagedNode = Pick<
  BaseNode,
  'isClosed' | 'ready' | 'seedsTried' | 'members' | 'findings' | 'leave' | 'close'
> & {
  once(event: 'close', listener: () => void): unknown
  on(event: 'warning', listener: (warning: NodeWarning) => void): unknown
  listenerCount(event: 'warning'): number
}

/** @throws {HearsayError} `ERR_BAD_OPTION` */
export function checkNode(caller: string, node: ManagedNode | undefined): void {
  if (typeof node?.leave !== 'function') throw badOption(`${caller} needs a node: await createNode()`)
}

/**
 * Creates the handlers for liveness and readiness probes. The failure of another member fails neither probe, unless
 * this node then lacks the quorum for its maps. A minority that has missed a key rotation, and cannot rejoin, is not ready.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION`
 * @example
 * import { createServer } from 'node:http'
 * const probes = createProbes(node, { waitFor: [store] })
 * createServer((request, response) => probes(request, response, () => response.end('hello'))).listen(8080)
 */
export function createProbes(node: ManagedNode, options: ProbeOptions = {}): Probes {
  checkNode('createProbes()', node)
  const { waitFor = [] } = checkOptions(options, { waitFor: 'array' })
  for (const [index, handle] of waitFor.entries())
    checkValue(`waitFor[${index}]`, handle, withMethods('a handle, such as await node.store(name)', 'ready'))
  const lifecycle = lifecycleOf(node)
  const pending = new Map<(typeof waitFor)[number], string>([[node, 'the node has not joined its cluster yet']])
  for (const handle of waitFor) pending.set(handle, `"${handle.name ?? 'a handle'}" is not ready`)
  const awaitReady = (handle: (typeof waitFor)[number]): void =>
    void handle.ready({ timeoutMs: Infinity }).then(
      () => pending.delete(handle),
      (error: unknown) => {
        const isClosed = node.isClosed || (error as { code?: unknown } | undefined)?.code === 'ERR_CLOSED'
        if (!isClosed) lifecycle.timers?.schedule(RETRY_MS, () => awaitReady(handle))
      },
    )
  for (const handle of pending.keys()) awaitReady(handle)

  const whyDead = (): string | undefined => (node.isClosed && !lifecycle.isStopping ? 'the node has closed' : undefined)
  const whyDisplaced = (): string | undefined =>
    lifecycle.needsRestart?.() === true && !lifecycle.isStopping ? 'the node must join as a new machine' : undefined
  const whyRestart = (): string | undefined => whyDead() ?? whyDisplaced()
  const whyLockedOut = (): string | undefined =>
    node.findings().some(({ code }) => code === 'ERR_LOCKED_OUT') ? "the cluster refuses the node's key" : undefined
  const whyStarting = (): string | undefined => {
    const { partition } = node as Partial<PartitionApi>
    // In strict mode, a quorum needs the expected nodes, which an orchestrator may start only after this one is ready.
    if (partition?.awaitsNodes === true && partition.overrulesLease)
      for (const handle of pending.keys()) if (Reflect.get(handle, 'requiresQuorum') === true) pending.delete(handle)
    const lacksVote = partition?.isReady === false
    return pending.values().next().value ?? (lacksVote ? 'the node has no vote yet' : undefined)
  }
  const whyCutOff = (): string | undefined => {
    const isNeeded = lifecycle.needsQuorum?.() === true || waitFor.some((one) => Reflect.get(one, 'requiresQuorum'))
    const { quorum } = node as { readonly quorum?: Voting }
    const isCutOff = isNeeded && quorum?.status().hasQuorum === false
    return isCutOff && !quorum.mustStay ? 'the node has no quorum' : undefined
  }
  const whyUnready = (): string | undefined =>
    lifecycle.isStopping
      ? 'the node is shutting down'
      : (whyRestart() ?? whyLockedOut() ?? whyStarting() ?? whyCutOff())
  const answer = (problem: string | undefined) =>
    ({
      status: problem === undefined ? 200 : 503,
      headers: { 'content-type': 'text/plain; charset=utf-8', 'cache-control': 'no-store' },
      text: `${problem ?? 'ok'}\n`,
    }) as const
  const toResponse = ({ text, ...init }: ReturnType<typeof answer>): Response => new Response(text, init)
  const middleware = (request: IncomingMessage, response: ServerResponse, next: () => void): void => {
    const probe = /^\/(live|ready)z(?:\?|$)/.exec(request.url ?? '')?.[1]
    if (probe === undefined) return next()
    const { status, headers, text } = answer(probe === 'live' ? whyRestart() : whyUnready())
    response.writeHead(status, headers).end(text)
  }
  return Object.assign(middleware, {
    live: () => toResponse(answer(whyRestart())),
    ready: () => toResponse(answer(whyUnready())),
  })
}
