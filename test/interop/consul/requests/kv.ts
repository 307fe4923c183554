import type { DiffRequest, HttpRequest } from '../diff-request.ts'

const NO_SESSION = '11111111-1111-1111-1111-111111111111'
const BAD_NUMBER = 'An invalid `flags` or `cas`'

function get(path: string, save?: HttpRequest['save']): HttpRequest {
  return { path: `/v1/${path}`, ...(save && { save }) }
}

function put(path: string, body: string | object = '', save?: HttpRequest['save']): HttpRequest {
  return { method: 'PUT', path: `/v1/${path}`, body, ...(save && { save }) }
}

function del(path: string): HttpRequest {
  return { method: 'DELETE', path: `/v1/${path}` }
}

function txn(...steps: [verb: string, key: string, more?: object][]): HttpRequest {
  return put(
    'txn',
    steps.map(([Verb, Key, more]) => ({ KV: { Verb, Key, ...more } })),
  )
}

const keys: DiffRequest[] = [
  ...['kv/', 'kv/?keys', 'kv/?recurse', 'kv/a', 'kv/a?keys'].map((path) => get(path)),
  put('kv/', 'x'),
  del('kv/'),
  put('kv/a', '1'),
  put('kv/b/c'),
  put('kv/b%2Fd%20e/f?flags=18446744073709551615', 'é'),
  ...[
    'a',
    'a?raw',
    'a?consistent',
    'a?stale',
    'a?stale&consistent',
    'a?index=x',
    'a?keys&recurse',
    'b/c',
    'b?recurse',
  ].map((path) => get(`kv/${path}`)),
  ...['?keys', '?keys=True&separator=/', 'b/?keys&separator=/', 'b?keys&seperator=/'].map((path) => get(`kv/${path}`)),
  get('kv/a', { index: '0.ModifyIndex' }),
  get('kv/a?index={index}&wait=50ms'),
  put('kv/a', '1'), // changes nothing, so the index stays valid
  put('kv/a?cas=0', '2'),
  put('kv/a?cas={index}', '2'),
  put('kv/a?cas={index}', '3'),
  put('kv/new?cas=5'),
  put('kv/new?cas=0'),
  put('kv/a?cas=1&acquire=x'),
  ...['a?cas=0', 'a?cas={index}', 'none?cas=5', 'a?cas=1&recurse', 'none', 'b?recurse'].map((path) =>
    del(`kv/${path}`),
  ),
  get('kv/?recurse'),
  { ...put('kv/a?flags=x'), differs: BAD_NUMBER },
  { ...put('kv/a?cas='), differs: BAD_NUMBER },
  { ...put('kv/a%00'), differs: 'control characters' },
  del('kv/?recurse'),
]

const sessions: DiffRequest[] = [
  get('session/list'),
  ...[
    { TTL: '1s' },
    { TTL: '25h' },
    { TTL: 'x' },
    { Behavior: 'x' },
    { Node: 'none' },
    { Node: '' },
    { Checks: ['none'] },
  ].map((body) => put('session/create', body)),
  ...['', { Checks: [] }, { NodeChecks: [] }, { lockdelay: 5, ttl: '0s' }, { LockDelay: 2e9, Name: 'n' }].flatMap(
    (body) => [
      put('session/create', body, { s: 'ID' }),
      get('session/info/{s}'),
      put('session/renew/{s}'),
      put('session/destroy/{s}'),
    ],
  ),
  ...[NO_SESSION, ''].flatMap((id) => [
    get(`session/info/${id}`),
    put(`session/renew/${id}`),
    put(`session/destroy/${id}`),
  ]),
  put('session/renew/x'),
  put('agent/check/register', { Name: 'c', TTL: '1h' }),
  put('session/create', { Checks: ['c'] }),
  put('agent/check/pass/c'),
  put('session/create', { Checks: ['serfHealth', 'c'], TTL: '1h' }, { one: 'ID' }),
  ...['list', 'node/n1', 'node/none', 'node/'].map((path) => get(`session/${path}`)),
  put('session/create', { Behavior: 'delete', LockDelay: '0s' }, { two: 'ID' }),
  ...[NO_SESSION, 'x', ''].flatMap((id) => [put(`kv/l?acquire=${id}`), put(`kv/l?release=${id}`)]),
  ...[
    'acquire={one}&flags=3',
    'acquire={one}',
    'acquire={two}',
    'release={two}',
    'release={one}',
    'acquire={one}',
    '',
  ].flatMap((query) => [put(`kv/l?${query}`, 'v'), get('kv/l')]),
  put('kv/gone?acquire={two}'),
  put('session/destroy/{one}'),
  get('kv/l'),
  put('kv/l?acquire={two}'),
  txn(['lock', 'l', { Session: '{two}' }]),
]

const transactions: DiffRequest[] = [
  put('txn', []),
  put('txn', [{}]),
  put('txn'),
  txn(['unknown', 'a']),
  txn(['get', '']),
  txn(['get-tree', 'none']),
  txn(['set', 't/1', { Value: 'YQ==', Flags: 4 }], ['lock', 't/2', { Session: '{two}' }], ['get-tree', 't/']),
  get('kv/t/1', { index: '0.ModifyIndex' }),
  txn(['get', 't/1'], ['check-index', 't/1', { Index: '{#index}' }], ['check-session', 't/2', { Session: '{two}' }]),
  txn(
    ['set', 'rolled-back'],
    ['get', 'none'],
    ['check-index', 'none', { Index: 1 }],
    ['check-session', 't/1', { Session: NO_SESSION }],
    ['check-session', 'none', { Session: NO_SESSION }],
    ['check-not-exists', 't/1'],
    ['cas', 't/1', { Index: 1 }],
    ['delete-cas', 't/1', { Index: 1 }],
    ['lock', 't/1', { Session: NO_SESSION }],
    ['unlock', 't/1', { Session: NO_SESSION }],
    ['lock', 't/1'],
  ),
  txn(['cas', 't/1', { Index: '{#index}' }], ['unlock', 't/2', { Session: '{two}' }], ['delete', 'none']),
  txn(['delete-tree', 't/'], ['check-not-exists', 't/1'], ['set', 't/2'], ['set', 't/2', { Value: 'Yg==' }]),
  { ...txn(...Array.from({ length: 65 }, (): [string, string] => ['delete', 'none'])), differs: '128 operations' },
  put('session/destroy/{two}'),
  get('kv/?recurse'),
]

const odd: DiffRequest[] = [
  ...['k'.repeat(579), 'é'.repeat(2000), 'a b+c%d?e#😀', '__proto__'].flatMap((key) => {
    const path = `kv/${encodeURIComponent(key)}`
    return [put(path, 'v'), get(path), get(`${path}?keys`), txn(['set', key], ['get-tree', key]), del(path)]
  }),
  { ...put(`kv/${'k'.repeat(4001)}`), differs: '4,000 bytes' },
  put('kv/large', 'x'.repeat(524_288)),
  txn(['set', 'large', { Value: 'AQEB'.repeat(131_000) }]),
  txn(...Array.from({ length: 64 }, (_, at): [string, string] => ['set', String(at).padEnd(4000, 'k')])),
  put('txn', 'null'),
  txn(['set', 'a', { Value: 'YR==', Session: 'x'.repeat(50) }], ['get', 'a']),
  ...['7'.repeat(36), `${'7'.repeat(34)}--`, 'ABCDEF123-456-7890-ABCD-EF1234567890', 'abc'].flatMap((id) => [
    get(`session/info/${id}`),
    ...[`session/renew/${id}`, `session/destroy/${id}`, `kv/a?acquire=${id}`].map((path) => put(path)),
  ]),
  ...['7'.repeat(37), 'a/b'].map((Session) => txn(['unlock', 'a', { Session }], ['check-session', 'a', { Session }])),
  put('session/create', { Node: 'N1' }),
  { ...put('session/create', { Name: 'n'.repeat(20_000) }), differs: 'session 16 KiB' },
]

/** `/v1/kv`, `/v1/session` and `/v1/txn`. */
export const requests: readonly DiffRequest[] = [...keys, ...sessions, ...transactions, ...odd]
