import { deserialize } from 'node:v8'
import KeyvRedis from '@keyv/redis'
import { Keyv } from 'keyv'
import { HOUR } from '../simulation/whole-node/plan.ts'
import { builtScript } from '../support/project.ts'
import { runProgram } from '../support/run-program.ts'
import { loadHost } from './hosts.ts'
import { generateKeyv, type KeyvHost } from './keyv-operations.ts'
import { mapParity } from './map-run.ts'
import type { Parity, Step } from './parity.ts'

const SINCE_4 = [
  {},
  { namespace: 'users', ttl: 3 * HOUR },
  { namespace: 'json', serialize: JSON.stringify, deserialize: JSON.parse },
]
const SINCE_5 = [
  ...SINCE_4,
  { namespace: 'bare', useKeyPrefix: false, throwOnErrors: true },
  {
    namespace: 'packed',
    compression: { compress: (value: unknown) => [value], decompress: ([value]: unknown[]) => value },
  },
]

const LIMIT = 'A value of more than 1 MiB is refused, and the write fails.'
const IN_REDIS = [
  'deleteMany() is true if all keys existed, as in memory. With Redis, one is enough.',
  'setMany() gives a boolean for each entry, as Keyv documents. With Redis, it gives undefined.',
  'A write that fails gives false. With Redis, it gives true by default.',
  'clear() of the namespace "a" leaves the namespace "a::b" alone.',
  LIMIT,
]

function keyv6(original: string, usesRedis: boolean): Parity {
  return {
    name: `keyv 6 against ${original}`,
    needsRedis: true, // so that `npm test` installs nothing
    differences: usesRedis
      ? ['clear() without a namespace also deletes its keys that contain "::", as in memory.']
      : [],
    async run(seed, redisUrl) {
      const args = [builtScript('test/parity/keyv-6-process.js'), String(seed), usesRedis ? redisUrl : '']
      const { code, stdout, stderr } = await runProgram(process.execPath, args)
      if (code !== 0) throw new Error(stderr)
      return deserialize(Buffer.from(stdout, 'base64')) as Step[]
    },
  }
}

export const parities: Parity[] = [
  mapParity({ name: 'keyv 5 against a Map', needsRedis: false, differences: [LIMIT] }, (run) =>
    generateKeyv(run, { Keyv, RedisStore: undefined, settings: SINCE_5 }),
  ),
  mapParity({ name: 'keyv 5 against @keyv/redis', needsRedis: true, differences: IN_REDIS }, (run) =>
    generateKeyv(run, { Keyv, RedisStore: KeyvRedis, settings: SINCE_5 }),
  ),
  mapParity({ name: 'keyv 4 against @keyv/redis', needsRedis: true, differences: [] }, async (run) =>
    generateKeyv(run, {
      Keyv: await loadHost<KeyvHost['Keyv']>('keyv-4'),
      RedisStore: await loadHost<KeyvHost['RedisStore']>('keyv-4-redis'),
      settings: SINCE_4,
    }),
  ),
  keyv6('a Map', false),
  keyv6('@keyv/redis', true),
]
