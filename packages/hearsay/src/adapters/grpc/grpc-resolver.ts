import { badOption, checkOptions, choices } from 'hearsay-common'
import { catalog } from '../../features/catalog/index.ts'
import type { Plugin } from '../../node/plugin.ts'
import { CatalogAddresses } from './catalog-addresses.ts'
import { MemberAddresses } from './member-addresses.ts'
import { type GrpcModule, registerResolver } from './resolver.ts'

/** Options for {@link grpcResolver}. */
export interface GrpcResolverOptions {
  /**
   * The URI scheme of the targets. grpc-js has one resolver per scheme, so give each node in a process its own scheme.
   * If nodes share a scheme, new channels use the node that registered last. Default: `'hearsay'`.
   */
  readonly scheme?: string | undefined
  /**
   * Where the resolver finds servers: in member tags (`'tags'`, the default) or in the service catalog (`'catalog'`).
   * With `'catalog'`, the `catalog` plugin is installed if necessary, and instances with critical health get no calls.
   * Query parameters in the target URI filter the catalog's instances. The parameter `tag` matches a tag. Any other
   * parameter matches a `meta` field.
   */
  readonly source?: 'tags' | 'catalog' | undefined
}

/**
 * A plugin that lets grpc-js clients find their servers among the members. Supports grpc-js 1.13 and 1.14.
 *
 * The target `hearsay:///orders?role=api` resolves to the members that have the tags `grpc.orders` and `role=api`. Both
 * alive and suspected members are included. The value of `grpc.orders` is the server's port, or `host:port`. Calls are
 * balanced round robin, unless the channel has a `grpc.service_config`. Servers need only the tag, not the plugin.
 *
 * @param grpc - The `@grpc/grpc-js` module that your clients use.
 * @throws {HearsayError} `ERR_BAD_OPTION` if an argument is invalid.
 * @example
 * const grpc = await import('@grpc/grpc-js')
 * await createNode({ bind: '0.0.0.0:7946', join: '10.0.0.1', key: process.env['HEARSAY_KEY'], plugins: [grpcResolver(grpc)] })
 * const client = new grpc.Client('hearsay:///orders', grpc.credentials.createInsecure())
 */
export function grpcResolver(grpc: GrpcModule, options: GrpcResolverOptions = {}): Plugin {
  if (typeof (grpc as Partial<GrpcModule> | undefined)?.experimental?.registerResolver !== 'function')
    throw badOption(`the first argument must be the grpc-js module: import * as grpc from '@grpc/grpc-js'`)
  checkOptions(options, { scheme: 'string', source: choices('tags', 'catalog') })
  const { scheme = 'hearsay', source: kind = 'tags' } = options
  if (!/^[a-z][a-z\d+.-]*$/.test(scheme) || ['dns', 'unix', 'ipv4', 'ipv6'].includes(scheme))
    throw badOption(`scheme is "${scheme}", but must be a lowercase URI scheme that grpc-js does not use itself`)
  return {
    name: `grpc-resolver:${scheme}`,
    setup(context) {
      const source =
        kind === 'tags' ? new MemberAddresses(context) : new CatalogAddresses(context, context.use(catalog()).catalog)
      context.hook('start', () => registerResolver(grpc, scheme, source))
      return {}
    },
  }
}
