import type { Member } from '../../node/api.ts'
import type { BaseNode } from '../../node/base-node.ts'
import type { DiagnosticsApi } from '../../features/diagnostics/index.ts'
import type { TopicsApi } from '../../features/topics/index.ts'
import type { RpcApi } from '../../features/rpc/index.ts'

/** The parts of a node that the socket.io adapter uses. Every node has them. */
export type AdapterNode = Pick<BaseNode, 'instance' | 'isClosed' | 'ready' | 'member' | 'members'> &
  Pick<TopicsApi, 'topic'> &
  Partial<DiagnosticsApi> &
  RpcApi & { events(options: { readonly signal: AbortSignal }): AsyncIterable<{ readonly type: string }> }

const RETRY_MS = 200

/**
 * Tracks which members run a socket.io server. If a member has not announced a server, this class asks the member once
 * and caches the answer.
 */
export class Servers {
  readonly #node: AdapterNode
  readonly #method: string
  readonly #roles = new Map<Member['instance'], boolean | Promise<boolean>>()

  /** @param method - The name of a request method. Only members that run a socket.io server have a handler for it. */
  constructor(node: AdapterNode, method: string) {
    this.#node = node
    this.#method = method
  }

  /** Returns the running hearsay members, except this node. */
  candidates(): Member[] {
    return this.#node.members().filter((member) => !member.self && member.instance !== undefined && isRunning(member))
  }

  isLive({ name, instance }: Pick<Member, 'name' | 'instance'>): boolean {
    const member = this.#node.member(name)
    return !this.#node.isClosed && member !== undefined && member.instance === instance && isRunning(member)
  }

  /**
   * Returns whether a member was declared failed for its silence alone. It may then only be unreachable, and still have
   * clients. A member whose port refuses connections has exited, like a server whose connection to Redis has closed.
   */
  isUnreachable({ name }: Member): boolean {
    if (this.#node.member(name)?.status !== 'failed') return false
    const history = this.#node.diagnosis?.history(name).entries
    if (history === undefined) return true
    const recent = history.slice(history.findLastIndex(({ type }) => type === 'join' || type === 'refute') + 1)
    const suspicions = recent.filter((entry) => 'refused' in entry)
    // A node that watches a member's connection declares the exit without a suspicion.
    return suspicions.length > 0 && !suspicions.some(({ refused }) => refused)
  }

  /** Returns whether a member runs a socket.io server. Returns a promise if the member has to be asked first. */
  isServer(member: Member): boolean | Promise<boolean> {
    const known = this.#roles.get(member.instance)
    if (known !== undefined) return known
    const asked: Promise<boolean> = this.send(member.name, '', () => this.isLive(member)).then((isServer) => {
      if (this.#roles.get(member.instance) === asked) this.#roles.set(member.instance, isServer)
      return this.#roles.get(member.instance) === true || isServer // an announcement may have overtaken the response
    })
    this.#roles.set(member.instance, asked)
    return asked
  }

  onAnnouncement(name: string, instance: string, isServer: boolean): void {
    if (this.isLive({ name, instance })) this.#roles.set(instance, isServer)
  }

  /** Drops the cached results of {@link isServer}, either for departed members (`'gone'`) or for all members. */
  forget(which: 'gone' | 'all'): void {
    const kept = new Set(which === 'all' ? [] : this.candidates().map(({ instance }) => instance))
    for (const instance of this.#roles.keys()) if (!kept.has(instance)) this.#roles.delete(instance)
  }

  /**
   * Sends a payload to a member. Retries after transient errors as long as `isWanted` returns true. Returns whether a
   * socket.io server received the payload.
   */
  async send(name: string, payload: Uint8Array | string, isWanted: () => boolean): Promise<boolean> {
    do {
      try {
        await this.#node.request(name, this.#method, payload)
        return true
      } catch (error) {
        if (['ERR_NO_HANDLER', 'ERR_UNSUPPORTED', 'ERR_CLOSED'].includes((error as { code: string }).code)) break
      }
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS).unref())
    } while (isWanted())
    return false
  }
}

function isRunning({ status }: Member): boolean {
  return status === 'alive' || status === 'suspect'
}
