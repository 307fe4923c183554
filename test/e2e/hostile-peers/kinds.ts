import { randomBytes } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { toNode, toService } from '../../../packages/hearsay/src/features/catalog/records.ts'
import { DATACENTERS, ENTRY, OUTCOME, PULL, PULLED } from '../../../packages/hearsay/src/features/federation/wire.ts'
import { inProject } from '../../support/project.ts'
import { type Attack, type Format, fixed, JSON_FORMAT, PAGE, STRUCTURED } from './attacks.ts'
import { MALLORY, type Role, type Scene } from './scene.ts'

/** A kind of request that an agent sends to its peers. */
export interface Kind {
  /** The peers that receive it. */
  readonly roles: readonly Role[]
  readonly format?: Format
  /** Well-formed responses that are expensive or dangerous. */
  readonly attacks?: readonly Attack[]
  /** Makes the agent send the request, and use the response. */
  trigger(scene: Scene): Promise<unknown>
}

const LAN: readonly Role[] = ['member', 'strict member']
const ALL: readonly Role[] = [...LAN, 'datacenter']

const get =
  (...paths: string[]) =>
  (scene: Scene) =>
    Promise.all(paths.map((path) => scene.http(path)))
const json = (...paths: string[]): Kind => ({ roles: LAN, format: JSON_FORMAT, trigger: get(...paths) })
const keyChange = (action: string): Kind => ({
  roles: ['member', 'datacenter'],
  async trigger(scene) {
    const key = action === 'remove' || action === 'rotate' ? randomBytes(32).toString('base64') : scene.key
    if (action === 'remove') await scene.http(`hearsay/keys/install${scene.pool}`, 'POST', { key })
    await scene.http(`hearsay/keys/${action}${scene.pool}`, 'POST', { key })
  },
})

/** Sends a catalog in chunks of a valid size. */
function catalogOf(name: string, chunks: number, meta: Record<string, string>, tags = 0): Attack {
  return {
    name,
    answer(_honest, request) {
      const { scope, cursor } = PULL.decode(request)
      const { sequence } = cursor
      if (sequence >= chunks) return new Promise(() => {})
      const node = ENTRY.encode({ nodeName: 'n', id: '', node: toNode({ name: 'n', address: '127.0.0.9', meta }) })
      const services = Array.from({ length: tags > 0 ? 1 : 500 }, (_, i) => {
        const id = `${sequence}-${i}`
        const list = Array.from({ length: tags }, (_tag, tag) => `${tag}.${sequence}`)
        const service = toService({ name: scope.service, id, port: (sequence * 500 + i) % 65_536, tags: list })
        return ENTRY.encode({ nodeName: 'n', id, service })
      })
      const chunk = { isReset: sequence === 0, hasMore: sequence < chunks - 1, entries: [node, ...services] }
      return PULLED.encode({ ...chunk, cursor: { epoch: 'e', sequence: sequence + 1, base: 0 }, heldMs: 0, ageMs: 0 })
    },
  }
}

/** The requests whose responses an agent reads, by method or query name. */
export const KINDS: Readonly<Record<string, Kind>> = {
  _hearsay_survey: json('hearsay/views', 'hearsay/doctor'),
  _hearsay_opinion: json(`hearsay/why?node=${MALLORY}&all=true`),
  _hearsay_view: {
    ...json(`hearsay/view?of=${MALLORY}`),
    attacks: [
      {
        name: 'endless slow pages',
        answer: () =>
          sleep(300, Buffer.from(JSON.stringify({ members: [[`m${Date.now()}`, 'alive', 1]], more: true }))),
      },
    ],
  },
  'hearsay.node.describe': json('hearsay/doctor'),
  'hearsay.members.describe': json('hearsay/matrix', 'hearsay/topology'),
  'hearsay.topics.describe': json('hearsay/topics'),
  'hearsay.stores.describe': json('hearsay/cluster-stores'),
  'hearsay.ring.describe': {
    roles: LAN,
    format: STRUCTURED,
    trigger: get('hearsay/rings', 'hearsay/ring/owners?name=map:m&key=k'),
    attacks: [
      {
        name: 'one ring many times',
        answer: (honest) => STRUCTURED.encode(Array(10_000).fill((STRUCTURED.decode(honest) as unknown[])[0]) as never),
      },
      {
        name: 'many rings',
        answer(honest) {
          const [ring] = STRUCTURED.decode(honest) as object[]
          return STRUCTURED.encode(Array.from({ length: 10_000 }, (_, i) => ({ ...ring, name: `r${i}` })) as never)
        },
      },
      fixed('a long string as a ring', () => STRUCTURED.encode(['x'.repeat(4_000_000)] as never)),
    ],
  },
  'hearsay.map.key.2': { roles: LAN, trigger: get('hearsay/map?name=m&key=k') },
  'hearsay.map.codec': { roles: LAN, trigger: get('hearsay/map?name=m&key=k') },
  'hearsay.map.restore.2': { roles: LAN, trigger: get('hearsay/map/backup?name=m') },
  'hearsay.map.scan.2': { roles: LAN, trigger: get('hearsay/map/keys?name=m') },
  'hearsay.agent.kv': { roles: LAN, trigger: async (scene) => scene.changeTags() },
  'hearsay.strong-store': {
    roles: LAN,
    format: STRUCTURED,
    trigger: (scene) =>
      Promise.all([
        scene.http('kv/a', 'PUT', 1),
        scene.http('session/create', 'PUT', {}),
        get('kv/a', 'session/list', 'status/peers')(scene),
      ]),
    attacks: [
      fixed('many property names', () =>
        STRUCTURED.encode(Array.from({ length: 300_000 }, (_, i) => ({ [`k${i}`]: 0 })) as never),
      ),
    ],
  },
  'hearsay.federation.list': { roles: LAN, format: DATACENTERS, trigger: get('catalog/datacenters') },
  'hearsay.federation.call': { roles: ALL, format: OUTCOME, trigger: get('catalog/nodes?dc=london') },
  'hearsay.agent.consul': {
    roles: ALL,
    format: {
      encode: (head) => Buffer.from(`${JSON.stringify(head)}\n${PAGE}`),
      decode: (bytes) => JSON_FORMAT.decode(bytes.subarray(0, bytes.indexOf(10))),
    },
    trigger: (scene) => Promise.all([scene.http('kv/a?dc=london', 'PUT', 1), scene.http('kv/a?raw&dc=london')]),
    attacks: [200, 302].map((status) => {
      const headers = { 'Content-Type': 'text/html', 'X-Consul-Planted': '1', Location: '/', 'Set-Cookie': 'a=b' }
      return fixed(`headers with status ${status}`, () => `${JSON.stringify({ status, headers })}\n${PAGE}`)
    }),
  },
  'hearsay.agent.node': {
    roles: ALL,
    format: JSON_FORMAT,
    trigger: (scene) => scene.dns('db.node.london.consul', 'TXT'),
    attacks: [
      fixed('a long key', () =>
        JSON.stringify([
          { name: 'db', address: '127.0.0.9', taggedAddresses: {}, meta: { [`a${' '.repeat(50_000)}z`]: '' } },
        ]),
      ),
    ],
  },
  'hearsay.federation.pull': {
    roles: ALL,
    format: PULLED,
    trigger: (scene) => scene.dns(`${scene.service}.service.london.consul`, 'SRV'),
    attacks: [
      catalogOf('10,000 services', 20, {}),
      catalogOf('many services', 400, {}),
      catalogOf('many tags', 400, {}, 5000),
      catalogOf(
        'a large node with many services',
        10,
        Object.fromEntries(Array.from({ length: 60 }, (_, i) => [i, 'x'.repeat(1000)])),
      ),
    ],
  },
  'hearsay.keys': { roles: ['strict member'], trigger: get('hearsay/keys') },
  '_serf_list-keys': { roles: ['member', 'datacenter'], trigger: (scene) => scene.http(`hearsay/keys${scene.pool}`) },
  '_serf_install-key': keyChange('install'),
  '_serf_use-key': keyChange('use'),
  '_serf_remove-key': keyChange('remove'),
  'hearsay.keys.offline': { ...keyChange('rotate'), format: JSON_FORMAT },
}

/** The other names in the source, by the reason why their responses are not attacked. */
export const EXEMPT: Readonly<Record<'unread' | 'notSent' | 'afterNameConflict', readonly string[]>> = {
  /** The agent only waits for the response, with a deadline. */
  unread: [
    'hearsay.federation.ping',
    'hearsay.agent.open-store',
    'hearsay.agent.take-store',
    'hearsay.keys.retire',
    'hearsay.keys.standby',
    'hearsay.revocations',
    '_hearsay_revoked',
    '_serf_ping',
  ],
  /** Only applications and visitors send these, or they are not requests. The check fails if an agent sends one. */
  notSent: [
    'hearsay.strong-store.lost-locks', // only the server of the embedded store, which is the hostile peer here
    ...'request nested borrow handoff claim delete served'.split(' ').map((name) => `hearsay.ring.${name}`),
    'hearsay.node.recover',
    'hearsay.builtIn',
    '_hearsay_find_payloads',
    '_hearsay_offer_payload',
    'hearsay.writeGuards',
    'hearsay.yaml',
    'hearsay.interceptors',
    'hearsay.interruptedReady',
    'hearsay.external-nodes',
  ],
  /** Votes of one datagram each, which can stop the agent by design. */
  afterNameConflict: ['_serf_conflict', '_serf_hearsay_seniority'],
}

/** Returns every name of an internal method or query in the source of the agent and of the library's features. */
export function namesInSource(): Set<string> {
  const sources = ['packages/agent/src', 'packages/common/src', 'packages/hearsay/src/features'].flatMap((folder) =>
    readdirSync(inProject(folder), { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.ts') && !file.endsWith('.test.ts') && !file.startsWith('metrics'))
      .map((file) => readFileSync(inProject(`${folder}/${file}`), 'utf8')),
  )
  return new Set(sources.flatMap((text) => text.match(/(?<=')(?:hearsay\.|_hearsay_|_serf_)[\w.-]+(?=')/g) ?? []))
}
