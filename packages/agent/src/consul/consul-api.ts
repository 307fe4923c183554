import type { HearsayNode, Logger } from 'hearsay'
import type { AgentAccess } from '../access/agent-access.ts'
import { Acl, type AclOptions } from './acl.ts'
import { BlockingQueries } from './blocking.ts'
import { HttpTransport } from './http-transport.ts'
import { ConsulRouter } from './router.ts'

/** The parts of the agent that the Consul-compatible API uses. */
export interface ConsulTarget {
  readonly node: HearsayNode
  readonly datacenter: string
  readonly access: AgentAccess
  readonly log: Logger
}

/** The Consul-compatible API. Each feature of the agent adds its routes to `router`. */
export class ConsulApi {
  readonly router: ConsulRouter
  readonly blocking: BlockingQueries
  readonly http: HttpTransport
  /** Replaced when the configuration is reloaded. */
  acl: Acl

  constructor({ node, datacenter, access, log }: ConsulTarget, acl: AclOptions | undefined) {
    this.acl = new Acl(acl)
    this.router = new ConsulRouter(() => datacenter, log)
    this.blocking = new BlockingQueries(() => ({ isConnected: node.partition?.mayWrite !== false, lastContactMs: 0 }))
    this.http = new HttpTransport(this.router, {
      hosts: () => this.acl.hosts,
      permissionsOf: (request) => this.acl.permissionsOf(request, access),
    })
  }
}
