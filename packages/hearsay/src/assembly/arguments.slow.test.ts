import { HearsayError } from 'hearsay-common'
import { ContextEmitter } from 'hearsay-common/io'
import { clock, endpointState, gossipsub, mailbox, relay, rumor } from 'hearsay-extras'
import { beforeAll, describe, expect, it } from 'vitest'
import { Handle } from '../plugin-api/handle.ts'
import {
  BoundedCounter,
  Flag,
  GCounter,
  LwwMap,
  LwwRegister,
  MvRegister,
  OrMap,
  OrSet,
  PnCounter,
  Stock,
} from '../index.ts'
import { cache, catalog, embeddedStore, federation, ring, shardedMap, singleton } from '../plugins.ts'
import { alertmanager } from 'hearsay-extras/alertmanager'
import { dataNetwork } from '../../../../test/support/data-node.ts'

/** A valid value of a parameter, and values that must be rejected. */
interface Parameter {
  readonly valid: unknown
  readonly invalid: readonly unknown[]
}

const SAMPLES: Readonly<Record<string, readonly unknown[]>> = {
  null: [null],
  string: ['text'],
  number: [7, Number.NaN],
  boolean: [true],
  function: [() => {}],
  array: [[Symbol('item')]],
  object: [{}, Object.create(null)],
  other: [Symbol('wrong'), 7n],
}

function except(...types: string[]): unknown[] {
  return Object.entries(SAMPLES).flatMap(([type, samples]) => (types.includes(type) ? [] : samples))
}

const text = (valid: string, ...invalid: unknown[]): Parameter => ({
  valid,
  invalid: [...except('string'), ...invalid],
})
const required = ({ valid, invalid }: Parameter): Parameter => ({ valid, invalid: [...invalid, undefined] })
const name = (valid: string): Parameter => required(text(valid, '', 'x'.repeat(2000)))
const number = (valid: number, ...invalid: number[]): Parameter => ({
  valid,
  invalid: [...except('number'), '1', Number.NaN, ...invalid],
})
const FLAG: Parameter = { valid: false, invalid: except('boolean') }
const CALLBACK: Parameter = { valid: () => {}, invalid: except('function') }
const SIGNAL: Parameter = { valid: undefined, invalid: [...except(), new AbortController()] }
const PLAIN: Parameter = {
  valid: 'value',
  invalid: [undefined, Number.NaN, 7n, Symbol('wrong'), () => {}, new Map(), { a: [undefined] }],
}
const HUGE = new Uint8Array(16 * 2 ** 20 + 1)
const PAYLOAD = text('payload', HUGE, new Uint16Array(2))
const AMOUNT = number(1, 0, -1, 0.5, 2 ** 53)
const FRACTION = required(number(0.5, -1, 2))
const MEMBER = required(text('b'))

function options(fields: Readonly<Record<string, Parameter>>): Parameter {
  const wrongFields = Object.entries(fields).flatMap(([field, { invalid }]) =>
    invalid.map((value) => ({ [field]: value })),
  )
  return { valid: {}, invalid: [...except('object'), { unknown: 1 }, ...wrongFields] }
}

/** Like `options`, for an object that also has required fields. */
function having(base: object, fields: Readonly<Record<string, Parameter>>): Parameter {
  const isRecord = (value: unknown): boolean => typeof value === 'object' && value !== null && !Array.isArray(value)
  const invalid = options(fields).invalid.map((value) => (isRecord(value) ? { ...base, ...(value as object) } : value))
  return { valid: base, invalid: [...invalid, undefined, {}] }
}

const ABORTABLE = options({ signal: SIGNAL })
const STREAM = { signal: SIGNAL, limit: number(1, 0, -1) }
const STRINGS: Parameter = { valid: [], invalid: except() }
const TAGS: Parameter = {
  valid: { role: 'web' },
  invalid: [...except('object'), { role: 7 }, { role: 'x'.repeat(2000) }],
}
const QUERY = options({
  nodes: STRINGS,
  tags: TAGS,
  ack: FLAG,
  relay: number(0, -1, 0.5, 256),
  timeoutMs: number(1, 0, 2 ** 31),
  signal: SIGNAL,
})
const ACK = { replicas: number(1, 0, 1.5), timeoutMs: number(1000, 0), signal: SIGNAL }
const WRITE = options({ ...ACK, ttlMs: number(1, 0, -1), seen: { valid: [], invalid: [...except(), [null], [{}]] } })
const BATCH: Parameter = {
  valid: [{ key: 'key', value: 'value' }],
  invalid: [
    ...except(),
    ...[
      null,
      {},
      { key: 7, value: '' },
      { key: 'key' },
      { key: 'key', value: 7 },
      { key: 'key', value: '', ttl: 1 },
      { key: '', value: '' },
    ].map((write) => [{ key: 'first', value: 'valid' }, write]),
  ],
}
const KEY = 'AAAAAAAAAAAAAAAAAAAAAA=='
const OTHER_KEY = required(text('AQAAAAAAAAAAAAAAAAAAAA==', 'short', new Uint8Array(5)))
const ESCROW = {
  add: [AMOUNT],
  take: [AMOUNT],
  transfer: [required(text('other', '')), required(AMOUNT)],
  reclaim: [required({ valid: [], invalid: [...except(), [''], ['unknown']] })],
}
const BACKUP = required({ valid: '/backup', invalid: [...except('string', 'function'), ''] })
const KEYS: Parameter = { valid: ['key'], invalid: except() }
const SELECTION: Parameter = {
  valid: '',
  invalid: [...except('string', 'object'), { key: 'key' }, { keys: 'key' }, { keys: [7] }, { prefix: '', keys: [] }],
}
const STORE_KEYS = {
  get: [required(text('key'))],
  entries: [text('')],
  set: [name('key'), required(PAYLOAD), WRITE],
  batch: [BATCH],
  ready: [ABORTABLE],
}

const net = dataNetwork()
const strict = await net.createNode({ name: 'strict', key: KEY, strict: net.identity('strict') })
const [a, b] = (await net.createCluster(2, (i) => ({
  name: 'ab'[i] as string,
  key: KEY,
  plugins: [rumor(), gossipsub(), relay(), endpointState()] as const,
}))) as [Node, Node]
type Node = Awaited<
  ReturnType<
    typeof net.createNode<
      readonly [
        ReturnType<typeof rumor>,
        ReturnType<typeof gossipsub>,
        ReturnType<typeof relay>,
        ReturnType<typeof endpointState>,
      ]
    >
  >
>
const store = await a.store('store')
const gauge = a.aggregate('gauge')
const shared = await net.settle(b.share(Uint8Array.of(1, 2, 3)))
const set = await net.settle(a.crdt('set', OrSet, { durable: 'set' }))
const tickets = await net.settle(a.crdt('tickets', Stock, { durable: 'tickets' }))
tickets.value.add(10)
const map = a.crdt('map', OrMap).value
set.value.add('element')
map.at('entry', Flag).enable()
gauge.set(1)
b.handle('echo', (payload) => payload)
await net.until(() => gauge.latest !== undefined, 60_000, 1000)
const silences = (await net.createNode({ dialect: 'alertmanager', plugins: [alertmanager()] })).alertmanager
const [clockNode] = await net.createCluster(2, (i) => ({ name: `clock-${i}`, plugins: [clock()] as const }))
const CLOCK_WAIT = options({ signal: SIGNAL, timeoutMs: number(1000, 0, 2 ** 31) })
const cacheNode = await net.createNode({ plugins: [cache()] })
const catalogNode = await net.createNode({ plugins: [catalog()] })
catalogNode.catalog.register({ name: 'web' })
const INSTANCES = {
  tags: STRINGS,
  passing: FLAG,
  signal: SIGNAL,
  near: { valid: true, invalid: except('boolean', 'string') },
}
const PAIRS: Parameter = { valid: {}, invalid: [...except('object'), { key: 7 }, { '': 'value' }, new Map()] }
const CHECKS: Parameter = {
  valid: [],
  invalid: [...except(), [{ id: 'a' }], [{ id: 'a', status: 'ok' }], [{ status: 'passing' }]],
}
const DESCRIPTION = {
  id: text('id'),
  address: text('host', 'a\nb'),
  meta: PAIRS,
  taggedAddresses: PAIRS,
  checks: CHECKS,
}
const ringNode = await net.createNode({ plugins: [ring(), shardedMap(), singleton()], name: 'owner' })
const openRing = ringNode.ring('ring', { handle: () => {} })
const openMap = ringNode.shardedMap('map')
await net.settle(openMap.set('backed up', 1))
const mailNode = await net.createNode({ plugins: [mailbox()], name: 'mail' })
const mail = await mailNode.mailbox('mail', { replicas: 1 })
await net.settle(mail.send('bob', 'hi', { id: 'id' }).then(() => mail.ack('bob', 'id')))
const CACHE_KEY = required(text('key', 'x'.repeat(2000), '\ud800'))
const DURATION = number(1, 0, -1)
const SCAN = options({ signal: SIGNAL, timeoutMs: DURATION, prefix: text('a') })
const WAIT = options({ signal: SIGNAL, timeoutMs: DURATION })
const { strongStore } = await net.createNode({ name: 'strong', plugins: [embeddedStore({ server: 'strong' })] })
const LEASE = required(text('1', '', '0', 'lease'))
const RANGE = required({ valid: { key: 'key' }, invalid: [...except(), { key: 7 }, { key: 'key', prefix: '' }] })
const TRANSACTION = required({
  valid: { operations: [] },
  invalid: [
    ...except(),
    ...[null, { key: 'key' }, { type: 'put', key: 'key', value: 'text' }].map((step) => ({ operations: [step] })),
    ...[null, { key: 'key' }, { key: 'key', modRevision: -1 }, { prefix: '', modRevision: 1 }].map((guard) => ({
      guards: [guard],
      operations: [],
    })),
  ],
})
const WEIGHT = number(1, -1, 1e7)
const OWNERSHIP = {
  tags: { valid: {}, invalid: [...except('object'), { role: 7 }] },
  requireQuorum: { valid: false, invalid: except('boolean') },
  handoffTimeoutMs: DURATION,
}

/** The parameters of every public method that has any, by handle. The tests of topics cover their methods. */
const gateway = await net.createNode({ plugins: [federation({ wan: await net.createNode({ profile: 'wan' }) })] })
gateway.federation.handle('echo', (payload) => payload)
const DATACENTER = required(text('dc1', '', 'DC 1'))
const FEDERATED = {
  datacenter: text('dc1', ''),
  failover: { valid: 1, invalid: [...except('number'), -1, 0.5, Number.NaN] },
  tags: STRINGS,
  passing: FLAG,
  signal: SIGNAL,
}

const API: readonly (readonly [string, object, Readonly<Record<string, readonly Parameter[]>>])[] = [
  [
    'node',
    a,
    {
      setTags: [required(TAGS)],
      member: [MEMBER],
      join: [
        required(text('b', '', 'b:70000')),
        options({ signal: SIGNAL, timeoutMs: number(1, 0, -1, 2 ** 31), replay: FLAG }),
      ],
      leave: [options({ signal: SIGNAL, timeoutMs: number(1, 0, -1, 2 ** 31) })],
      events: [options({ ...STREAM, types: STRINGS })],
      sendEvent: [required(text('event', 'x'.repeat(2000))), PAYLOAD, options({ coalesce: FLAG })],
      query: [required(text('query', '_serf_conflict', 'x'.repeat(2000))), PAYLOAD, QUERY],
      remove: [
        required(text('b', 'a', '', 'x'.repeat(2000))),
        { ...options({ prune: FLAG, force: FLAG }), valid: { force: true } },
      ],
      coordinate: [text('b')],
      rtt: [MEMBER, text('a')],
      crdt: [name('counter'), { valid: GCounter, invalid: [...except(), undefined, Map] }, ABORTABLE],
      aggregate: [name('load'), options({ signal: SIGNAL, by: text('tag:rack', '', 'rack', 'tag:', 'zone') })],
      acceptDataLoss: [name('store')],
      store: [
        name('other'),
        options({
          durable: text('/folder', ''),
          conflicts: { valid: {}, invalid: [...except('object'), { prefix: 'first-writer' }] },
          priorities: { valid: {}, invalid: [...except('object'), { prefix: '1' }] },
          policy: { valid: 'serve', invalid: except() },
          maxKeys: number(1, 0, 0.5),
          codec: { valid: 'json', invalid: [...except('string'), 'yaml'] },
          signal: SIGNAL,
        }),
      ],
      share: [
        { valid: new Uint8Array(1), invalid: [...except(), undefined, ''] },
        options({ signal: SIGNAL, onProgress: CALLBACK }),
      ],
      acceptPayloads: [required(CALLBACK)],
      ready: [ABORTABLE],
      fetch: [
        name(shared.id),
        required(text('/copy', '')),
        options({ signal: SIGNAL, onProgress: CALLBACK, idleTimeoutMs: number(1, 0, -1), maxBytes: number(1, -1) }),
      ],
      handle: [name('method'), required(CALLBACK)],
      request: [name('b'), name('echo'), PAYLOAD, options({ signal: SIGNAL, timeoutMs: number(1, 0, 2 ** 31) })],
    },
  ],
  [
    'reputation',
    a.reputation,
    {
      report: [
        MEMBER,
        required(text('scope', 'x'.repeat(2000))),
        required(text('accept', 'valid')),
        number(1, -1, 0.5),
      ],
      convict: [required(text('unknown')), required(text('proof'))],
      isQuarantined: [MEMBER],
      list: [],
      quarantine: [
        required(text('b', 'a', 'unknown')),
        options({ durationMs: number(1, 0, -1, 2 ** 31), reason: text('test', '') }),
      ],
      release: [MEMBER],
      exempt: [name('b'), FLAG],
    },
  ],
  [
    'a node in strict mode',
    { revoke: strict.revoke.bind(strict) },
    {
      revoke: [
        required(text(`hs-pub-${'ab'.repeat(32)}`, net.operator.publicKey, '', 'hs-pub-1', 'hs-revocation-00')),
        { ...options({ operatorKey: text('', 'secret') }), valid: { operatorKey: net.operator.privateKey } },
      ],
    },
  ],
  ['diagnosis', a.diagnosis, { history: [MEMBER], ask: [name('_hearsay_survey'), required(PAYLOAD), required(QUERY)] }],
  [
    'keys',
    a.keys,
    {
      list: [options({ reveal: FLAG, signal: SIGNAL })],
      install: [OTHER_KEY, ABORTABLE],
      use: [{ ...OTHER_KEY, valid: KEY }, ABORTABLE],
      remove: [OTHER_KEY, ABORTABLE],
      rotate: [options({ key: text(KEY, 'short'), keepMs: number(0, -1, Number.POSITIVE_INFINITY), signal: SIGNAL })],
    },
  ],
  [
    'store',
    store,
    {
      ...STORE_KEYS,
      delete: [name('key'), options(ACK)],
      batch: [BATCH, options(ACK)],
      session: [text(store.session().token, '!', 'AAAA')],
      compare: [required(text('b', 'unknown')), ABORTABLE],
      backup: [BACKUP, options({ signal: SIGNAL, onProgress: CALLBACK, force: FLAG })],
      restore: [
        { ...BACKUP, invalid: [...BACKUP.invalid, () => {}, () => ['text']] },
        options({
          signal: SIGNAL,
          onProgress: CALLBACK,
          mode: text('merge', 'all'),
          prefix: text(''),
          keys: KEYS,
          dryRun: FLAG,
          onChange: CALLBACK,
          fromStore: text('store', 'other'),
        }),
      ],
      entries: [text(''), options({ after: text('key') })],
      watch: [text(''), options({ since: { valid: 0, invalid: except('number') }, signal: SIGNAL })],
    },
  ],
  [
    'session',
    store.session(),
    {
      ...STORE_KEYS,
      delete: [name('key'), options(ACK)],
      batch: [BATCH, options(ACK)],
    },
  ],
  ['quarantine', store.quarantine, { entries: [SELECTION], restore: [SELECTION], discard: [SELECTION] }],
  ['gauge', gauge, { set: [{ valid: 1, invalid: [...except('number', 'function'), undefined, Number.NaN] }] }],
  ['aggregate', gauge.latest as object, { quantile: [FRACTION] }],
  [
    'value',
    tickets,
    {
      ready: [ABORTABLE],
      flush: [ABORTABLE],
      changes: [ABORTABLE],
      take: [AMOUNT, options({ timeoutMs: number(1000, 0), signal: SIGNAL })],
    },
  ],
  ['OrSet', set.value, { add: [PLAIN], has: [PLAIN], delete: [PLAIN] }],
  [
    'OrMap',
    map,
    {
      has: [required(text('key'))],
      at: [required(text('key')), { valid: Flag, invalid: [...except(), undefined, GCounter] }],
      delete: [required(text('key'))],
    },
  ],
  ['GCounter', a.crdt('g', GCounter).value, { add: [AMOUNT] }],
  ['PnCounter', a.crdt('pn', PnCounter).value, { add: [number(-1, 0.5, 2 ** 53)] }],
  ['BoundedCounter', a.crdt('bounded', BoundedCounter).value, ESCROW],
  ['Stock', a.crdt('stock', Stock).value, ESCROW],
  ['LwwRegister', a.crdt('lww', LwwRegister).value, { set: [PLAIN] }],
  [
    'LwwMap',
    a.crdt('lww-map', LwwMap).value,
    { get: [required(text('key'))], set: [required(text('key')), PLAIN], delete: [required(text('key'))] },
  ],
  [
    'MvRegister',
    a.crdt('mv', MvRegister).value,
    { set: [PLAIN, { valid: undefined, invalid: except() }], resolve: [CALLBACK] },
  ],
  [
    'the cache plugin',
    { cache: cacheNode.cache.bind(cacheNode) },
    {
      cache: [
        name('other'),
        options({
          ttlMs: DURATION,
          maxStaleMs: DURATION,
          loadTimeoutMs: DURATION,
          redisTimeoutMs: DURATION,
          coalesce: text('local', 'text'),
          coalesceTimeoutMs: DURATION,
          codec: text('json', 'unknown'),
          store: { valid: undefined, invalid: except() },
          redis: { valid: undefined, invalid: except() },
        }),
      ],
    },
  ],
  [
    'cache',
    cacheNode.cache('cache'),
    {
      wrap: [CACHE_KEY, required(CALLBACK), options({ tags: STRINGS, ttlMs: DURATION, signal: SIGNAL })],
      get: [required(text('key'))],
      invalidate: [CACHE_KEY],
      invalidatePrefix: [CACHE_KEY],
      invalidateTag: [CACHE_KEY],
      clear: [],
    },
  ],
  [
    'a node with rings',
    {
      ring: ringNode.ring.bind(ringNode),
      shardedMap: ringNode.shardedMap.bind(ringNode),
      singleton: ringNode.singleton.bind(ringNode),
    },
    {
      ring: [
        name('other'),
        options({
          ...OWNERSHIP,
          handle: CALLBACK,
          weight: WEIGHT,
          maxWaiting: number(0, -1, 0.5),
          state: { valid: undefined, invalid: except() },
          merge: { valid: undefined, invalid: except() },
          balance: { valid: true, invalid: [...except('boolean', 'object'), { intervalMs: 0 }, { unknown: 1 }] },
          codec: text('json', 'unknown'),
        }),
      ],
      singleton: [name('other'), required(CALLBACK), options(OWNERSHIP)],
      shardedMap: [name('other'), options({ backups: number(1, -1, 9), maxBytes: number(1000, 0), signal: SIGNAL })],
    },
  ],
  [
    'shardedMap',
    openMap,
    {
      ready: [WAIT],
      get: [CACHE_KEY, WAIT],
      getEntry: [CACHE_KEY, WAIT],
      set: [
        CACHE_KEY,
        { valid: 1, invalid: [undefined, () => {}, HUGE] },
        options({ ttlMs: DURATION, if: { valid: 'absent', invalid: [...except('number'), 0, 3.5] } }),
      ],
      backup: [BACKUP, options({ signal: SIGNAL, onProgress: CALLBACK, force: FLAG })],
      restore: [
        { ...BACKUP, invalid: [...BACKUP.invalid, () => {}, () => ['text']] },
        options({ mode: text('merge', 'all'), dryRun: FLAG, onChange: CALLBACK, fromMap: text(openMap.name, 'other') }),
      ],
      increment: [CACHE_KEY, number(1, Infinity), options({ ttlMs: DURATION })],
      expire: [CACHE_KEY, required(DURATION), WAIT],
      delete: [CACHE_KEY, WAIT],
      getMany: [required(STRINGS), WAIT],
      entries: [SCAN],
      keys: [SCAN],
      size: [SCAN],
      clear: [SCAN],
      close: [WAIT],
    },
  ],
  [
    'ring',
    openRing,
    {
      ready: [WAIT],
      owner: [required(text('key'))],
      owners: [required(text('key')), required(number(1, 0, 1.5))],
      owns: [required(text('key'))],
      request: [
        CACHE_KEY,
        { valid: 'request', invalid: [() => {}, Symbol('wrong'), HUGE] },
        options({ signal: SIGNAL, timeoutMs: DURATION, idempotent: FLAG }),
      ],
      deleteState: [CACHE_KEY, WAIT],
      acquire: [CACHE_KEY, WAIT],
      move: [required(text('key')), required(text('owner', 'nobody')), WAIT],
      setWeight: [required(WEIGHT)],
      drain: [WAIT],
      close: [WAIT],
    },
  ],
  [
    'strongStore',
    strongStore,
    {
      read: [RANGE, WAIT],
      transact: [TRANSACTION, WAIT],
      grantLease: [required(number(1000, 999, 2 ** 31)), WAIT],
      renewLease: [LEASE, WAIT],
      revokeLease: [LEASE, WAIT],
      watch: [
        RANGE,
        required({
          ...options({ afterRevision: number(1, -1, 0.5), signal: SIGNAL }),
          valid: { afterRevision: 1, signal: AbortSignal.abort() },
        }),
      ],
      status: [WAIT],
    },
  ],
  [
    'a node with mailboxes',
    { mailbox: mailNode.mailbox.bind(mailNode) },
    {
      mailbox: [
        name('other'),
        options({
          replicas: AMOUNT,
          ttlMs: AMOUNT,
          dedupeMs: AMOUNT,
          maxMessages: AMOUNT,
          maxMessageBytes: number(1, -1, 2 ** 21),
          store: options({ maxKeys: AMOUNT }),
          durable: text('/mail', ''),
        }),
      ],
    },
  ],
  [
    'mailbox',
    mail,
    {
      send: [name('bob'), required(PAYLOAD), options({ ...ACK, id: text('id', ''), ttlMs: DURATION })],
      receive: [name('bob'), ABORTABLE],
      ack: [name('bob'), name('id'), options(ACK)],
      expired: [ABORTABLE],
      discard: [name('bob'), name('id'), options(ACK)],
      status: [name('bob'), name('id')],
      ready: [ABORTABLE],
    },
  ],
  ['singleton', ringNode.singleton('singleton', () => {}), { close: [WAIT] }],
  [
    'catalog',
    catalogNode.catalog,
    {
      register: [
        having(
          { name: 'db' },
          {
            ...DESCRIPTION,
            name: name('db'),
            port: number(1, -1, 0.5, 65_536),
            tags: STRINGS,
            replicate: FLAG,
            weights: { valid: undefined, invalid: except() },
          },
        ),
      ],
      deregister: [name('db')],
      setStatus: [required(text('web', 'unknown')), required(text('warning', 'ok')), text('', 'x'.repeat(5000))],
      discover: [required(text('web')), options({ ...INSTANCES, timeoutMs: DURATION })],
      watch: [required(text('web')), options(INSTANCES)],
      updateNode: [required(options(DESCRIPTION))],
      registerNode: [
        having({ name: 'rds', address: 'host' }, { ...DESCRIPTION, name: name('rds'), services: STRINGS }),
        options({ gossip: FLAG }),
      ],
      deregisterNode: [name('rds')],
      announceRestart: [options({ keepServices: FLAG })],
      ready: [WAIT],
    },
  ],
  [
    'federation',
    gateway.federation,
    {
      datacenters: [WAIT],
      discover: [name('web'), options({ ...FEDERATED, timeoutMs: DURATION })],
      watch: [name('web'), options(FEDERATED)],
      imports: [ABORTABLE],
      replica: [DATACENTER, name('web'), WAIT],
      request: [DATACENTER, name('echo'), PAYLOAD, options({ signal: SIGNAL, timeoutMs: DURATION, idempotent: FLAG })],
      handle: [name('method'), required(CALLBACK)],
    },
  ],
  ['rumor', a.rumor, { publish: [required(PAYLOAD), ABORTABLE], messages: [options(STREAM)] }],
  [
    'gossipsub',
    a.gossipsub,
    {
      subscribe: [name('topic'), options({ validate: CALLBACK, signal: SIGNAL })],
      publish: [name('topic'), required(PAYLOAD), ABORTABLE],
      subscribers: [required(text('topic'))],
      mesh: [required(text('topic'))],
    },
  ],
  ['subscription', a.gossipsub.subscribe('subscription'), { messages: [options(STREAM)] }],
  [
    'relay',
    a.relay,
    {
      publish: [required(PAYLOAD), ABORTABLE],
      publishBatch: [required(PAYLOAD), { valid: ['item'], invalid: [...except(), undefined, [HUGE]] }, ABORTABLE],
      preload: [required(PAYLOAD)],
      items: [options(STREAM)],
      batches: [options(STREAM)],
    },
  ],
  [
    'clock',
    clockNode?.clock as object,
    {
      now: [],
      read: [],
      ready: [CLOCK_WAIT],
      waitUntil: [required(number(0, Number.POSITIVE_INFINITY)), CLOCK_WAIT],
      measure: [required(text('clock-1')), CLOCK_WAIT],
    },
  ],
  [
    'endpointState',
    a.endpointState,
    {
      set: [name('key'), required(PAYLOAD)],
      get: [MEMBER, required(text('key'))],
      stateOf: [MEMBER],
      changes: [options(STREAM)],
    },
  ],
  [
    'alertmanager',
    silences,
    {
      share: [
        {
          valid: { key: 'other', data: new Uint8Array(1) },
          invalid: [
            ...except(),
            undefined,
            { key: 7, data: new Uint8Array(1) },
            { key: 'sil', data: '' },
            { key: 'sil', data: HUGE },
          ],
        },
      ],
    },
  ],
]

/** Methods that have no parameters, are not public, or belong to topics. */
const OTHER_METHODS = new Set(
  `constructor toJSON close flush members stats protocols findings bootstrap aggregates stores seeds values keys entries scores silences
  notifications state notify fail emit validate deliver onRemoteDelta onReplicaGone onClose unconfirmed knownReplicas
  release readyCheck onListener wrapListener closedError untilServing
  peek scan change count encode waitAtMost sleep warn now assertReachable onStopped conclude assertComplete
  finishClear
  handOver stop updateWeight onClaim onProgress flush owner review beforeWrite topic topics broadcast trace
  remainingKeys onStop describeOverdue reportKeys acquireOrBorrow nextChange runAsHolder onLease runLoader describeWait checkInvariants revoke revocations proofs publicKeys sendTestMessage`.split(
    /\s+/,
  ),
)

/** Calls a method, and runs a generator that it returns up to its first item. */
async function call(handle: object, method: string, args: readonly unknown[]): Promise<void> {
  const result: unknown = await Reflect.apply(Reflect.get(handle, method) as () => unknown, handle, args)
  if (!Object.prototype.toString.call(result).includes('Generator')) return
  await (result as AsyncGenerator).next()
  await (result as AsyncGenerator).return(undefined)
}

function methodsOf(handle: object | null): string[] {
  if (handle === null || handle === Object.prototype || handle === ContextEmitter.prototype) return []
  if (handle === Handle.prototype) return [] // test/features/handles.slow.test.ts covers these
  const own = Object.entries(Object.getOwnPropertyDescriptors(handle)).filter(
    ([, { value }]) => typeof value === 'function',
  )
  return [...own.map(([method]) => method), ...methodsOf(Object.getPrototypeOf(handle) as object | null)]
}

function observableState(): unknown {
  const { incarnation, tags, keys, endpointState: endpoints } = a
  return [
    incarnation,
    tags,
    keys.ring,
    a.stats().clocks,
    a.stats().rpc,
    store.digest,
    a.stores().length,
    endpoints.stateOf('a'),
  ]
}

// regression: the kind of bad-publish-stalls-topic
describe('invalid arguments', () => {
  it.each(['mailbox', 'ring', 'shardedMap', 'singleton', 'crossValidation', 'store'] as const)(
    '%s() refuses options',
    async (plugin) => {
      const create = { ...(await import('../plugins.ts')), mailbox }[plugin] as (options: object) => unknown
      expect(() => create({ durable: './data' })).toThrow(`${plugin}() takes no options: pass them to node.`)
    },
  )

  beforeAll(() => b.store('store').then((replica) => net.settle(replica.ready())))

  it.each(API)('are tried on every method of %s', (_, handle, methods) => {
    expect(methodsOf(handle).filter((method) => !OTHER_METHODS.has(method) && !(method in methods))).toEqual([])
  })

  const cases = API.flatMap(([owner, handle, methods]) =>
    Object.entries(methods).map(([method, parameters]) => [owner, method, handle, parameters] as const),
  )

  it.each(cases)('of %s.%s() are rejected with a code and change nothing', async (_, method, handle, parameters) => {
    const valid = parameters.map((parameter) => parameter.valid)
    const before = observableState()
    const accepted: unknown[] = []
    for (const [position, { invalid }] of parameters.entries()) {
      for (const value of invalid) {
        const error = await net.settle(
          call(handle, method, valid.with(position, value)).then(
            () => 'no error',
            (thrown: unknown) => thrown,
          ),
        )
        if (!(error instanceof HearsayError && error.code.startsWith('ERR_')))
          accepted.push({ position, value: value === HUGE ? 'HUGE' : value, error: String(error) })
      }
    }
    expect(accepted).toEqual([])
    expect(observableState()).toEqual(before)
    if (method === 'leave') return // the other cases need the node
    await net.settle(call(handle, method, valid))
    await net.advance(3000) // nothing throws later, for example while encoding
  })

  it('leave the replicas able to converge', async () => {
    await net.settle(store.set('last', 'write', { replicas: 2 }))
    const counter = b.crdt('g', GCounter)
    await net.settle(counter.ready())
    expect(counter.value.value).toBe(1)
  })
})
