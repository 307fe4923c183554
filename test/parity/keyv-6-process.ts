/** Compares the adapter under Keyv 6. Arguments: a seed, and the URL of Redis if it is the original. */
import { serialize } from 'node:v8'
import { loadHost } from './hosts.ts'
import { generateKeyv, type KeyvHost } from './keyv-operations.ts'
import { mapParity } from './map-run.ts'

const [seed, redisUrl = ''] = process.argv.slice(2)
const { Keyv } = await loadHost<Pick<KeyvHost, 'Keyv'>>('keyv')
const redis = await loadHost<{ default: KeyvHost['RedisStore'] }>('@keyv/redis')
const recode =
  (from: BufferEncoding, to: BufferEncoding) =>
  (text: string): string =>
    Buffer.from(text, from).toString(to)
const settings = [
  {},
  { namespace: 'codes', ttl: 10_800_000, checkExpired: redisUrl !== '' }, // Redis gets absolute times, which wait() cannot shift
  { namespace: 'packed', compression: { compress: encodeURIComponent, decompress: decodeURIComponent } },
  { namespace: 'secret', encryption: { encrypt: recode('utf8', 'hex'), decrypt: recode('hex', 'utf8') } },
]
const parity = mapParity({ name: '', needsRedis: redisUrl !== '', differences: [] }, (run) =>
  generateKeyv(run, { Keyv, RedisStore: redisUrl ? redis.default : undefined, settings }),
)
console.log(serialize(await parity.run(Number(seed), redisUrl)).toString('base64'))
