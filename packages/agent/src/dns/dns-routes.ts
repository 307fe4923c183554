import type { FastifyInstance } from 'fastify'
import * as v from 'valibot'
import { SCHEMA, type Versioned } from '../http/responses.ts'
import { validate } from '../http/validate.ts'
import type { DnsServer } from './dns-server.ts'
import type { DnsStatus } from './message.ts'
import { type DnsRecord, TYPE, type TypeName } from './records.ts'

/** A DNS record, with its name and data in zone file notation. */
export interface DnsRecordLine {
  readonly name: string
  readonly type: string
  readonly ttlSeconds: number
  readonly data: string
}

/** `GET dns`: the agent's answer to a DNS query, without the usual size limit. */
export interface DnsResponse extends Versioned {
  /** The `host:port` of the DNS server, or null if it is disabled. */
  readonly server: string | null
  readonly status: DnsStatus
  /** The reason for an empty answer, or null if there are answers. */
  readonly reason: string | null
  readonly answers: readonly DnsRecordLine[]
  readonly additional: readonly DnsRecordLine[]
  /** The service instances that were left out of the answer. */
  readonly omitted: readonly {
    readonly datacenter: string
    readonly node: string
    readonly id: string
    readonly reason: string
  }[]
}

/** `GET dns`. */
export const dnsQuery: v.GenericSchema<unknown, { name: string; type: TypeName }> = v.strictObject({
  name: v.pipe(v.string(), v.minLength(1), v.maxLength(254)),
  type: v.optional(v.picklist(['A', 'AAAA', 'SRV', 'TXT', 'PTR', 'CNAME', 'NS', 'SOA', 'ANY']), 'A'),
})

/** Adds the route that explains DNS answers. */
export function addDnsRoutes(http: FastifyInstance, dns: DnsServer): void {
  http.get('/v1/hearsay/dns', (request) => explain(dns, validate(dnsQuery, request.query)))
}

async function explain(dns: DnsServer, query: v.InferOutput<typeof dnsQuery>): Promise<DnsResponse> {
  const name = query.name.toLowerCase().replace(/\.$/, '')
  const resolution = await dns.resolver.resolve(name, TYPE[query.type])
  const { status, reason, answers = [], additional = [], omitted = [] } = resolution
  const toLine = ({ name: owner = name, type, ttl, text }: DnsRecord): DnsRecordLine => ({
    name: `${owner}.`,
    type,
    ttlSeconds: ttl,
    data: text,
  })
  return {
    schema: SCHEMA,
    server: dns.address ?? null,
    status,
    reason: reason ?? null,
    answers: answers.map(toLine),
    additional: additional.map(toLine),
    omitted: [...omitted].map(([{ node, id }, why]) => ({
      datacenter: node.datacenter,
      node: node.name,
      id,
      reason: why,
    })),
  }
}
