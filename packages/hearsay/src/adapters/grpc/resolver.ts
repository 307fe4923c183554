import type { HostPort } from 'hearsay-common'
import { detached } from 'hearsay-common/io'
import type { AddressSource, ServiceTarget } from './address-source.ts'

/** The parts of `@grpc/grpc-js` that the resolver uses. */
export interface GrpcModule {
  readonly Metadata: new () => object
  readonly status: { readonly UNAVAILABLE: number }
  readonly experimental: { registerResolver(scheme: string, resolver: never): void }
}

/** The listener that grpc-js passes to a resolver: a function in version 1.14, and an object in 1.13. */
type ResolverListener =
  | ((endpoints: object, attributes: object, serviceConfig: object | null, note: string) => unknown)
  | {
      onSuccessfulResolution(list: object, config: object | null, error: null, selector: null, attributes: object): void
      onError(status: object): void
    }

/**
 * The service config for round-robin balancing. grpc-js's default, `pick_first`, would send all calls to the same
 * member.
 */
const ROUND_ROBIN = { loadBalancingConfig: [{ round_robin: {} }], methodConfig: [] }

/** Registers a grpc-js resolver for `scheme` that gets its addresses from `source`. */
export function registerResolver(grpc: GrpcModule, scheme: string, source: AddressSource): void {
  class SchemeResolver extends Resolver {
    static getDefaultAuthority({ path }: { path: string }): string {
      return parseTarget(path).service
    }

    constructor({ path }: { path: string }, listener: ResolverListener, channelOptions: Record<string, unknown>) {
      const isOwnConfig =
        channelOptions['grpc.service_config'] !== undefined ||
        channelOptions['grpc.service_config_disable_resolution'] === 1
      const serviceConfig = isOwnConfig ? null : ROUND_ROBIN
      super(grpc, source, parseTarget(path), listener, serviceConfig)
    }
  }
  grpc.experimental.registerResolver(scheme, SchemeResolver as never)
}

/** The resolver of one channel. */
class Resolver {
  readonly #grpc: GrpcModule
  readonly #source: AddressSource
  readonly #target: ServiceTarget
  readonly #listener: ResolverListener
  readonly #serviceConfig: object | null
  #unwatch: (() => void) | undefined
  /** The addresses last reported to the gRPC channel, joined by spaces. */
  #reported: string | undefined

  constructor(
    grpc: GrpcModule,
    source: AddressSource,
    target: ServiceTarget,
    listener: ResolverListener,
    serviceConfig: object | null,
  ) {
    this.#grpc = grpc
    this.#source = source
    this.#target = target
    this.#listener = listener
    this.#serviceConfig = serviceConfig
  }

  /**
   * Called by grpc-js to ask for addresses. An unchanged address list is not reported again, because grpc-js would then
   * retry in a busy loop while all servers are down. An empty list is an exception: it is reported as an error every
   * time, because grpc-js 1.13 forgets earlier errors.
   */
  updateResolution(): void {
    // grpc-js opens connections when it gets addresses, and they must not belong to the call that came first
    detached(() => {
      this.#unwatch ??= this.#source.watch(this.#target, (addresses) => this.#report(addresses))
      if (this.#reported === '') void Promise.resolve().then(() => this.#reportIfEmpty())
    })
  }

  /**
   * Stops watching for addresses. grpc-js also calls this when a channel becomes idle, and may use the resolver again
   * afterwards.
   */
  destroy(): void {
    this.#unwatch?.()
    this.#unwatch = undefined
    this.#reported = undefined
  }

  #report(addresses: readonly HostPort[]): void {
    const joined = addresses.map(({ host, port }) => `${host}:${port}`).join(' ')
    if (joined === this.#reported) return
    this.#reported = joined
    const endpoints = addresses.map(({ host, port }) => ({ addresses: [{ host, port }] }))
    if (typeof this.#listener === 'function') this.#listener({ ok: true, value: endpoints }, {}, this.#configOr(), '')
    else this.#listener.onSuccessfulResolution(endpoints, this.#serviceConfig, null, null, {})
    this.#reportIfEmpty()
  }

  /** Reports an error if there are no addresses. Without the error, gRPC calls would wait until their deadline. */
  #reportIfEmpty(): void {
    if (this.#reported !== '') return
    const { status, Metadata } = this.#grpc
    const details = this.#source.explainEmpty(this.#target)
    const error = { code: status.UNAVAILABLE, details, metadata: new Metadata() }
    if (typeof this.#listener === 'function') this.#listener({ ok: false, error }, {}, this.#configOr(), details)
    else this.#listener.onError(error)
  }

  /** Returns the service config as a `StatusOr`, the form that grpc-js 1.14 expects. */
  #configOr(): object | null {
    return this.#serviceConfig && { ok: true, value: this.#serviceConfig }
  }
}

function parseTarget(path: string): ServiceTarget {
  const [service = '', ...query] = path.split('?')
  return { service, tags: [...new URLSearchParams(query.join('?'))] }
}
