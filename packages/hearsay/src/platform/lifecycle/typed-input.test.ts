import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, describe, expect, it, vi } from 'vitest'
import { NODE_FILES } from 'hearsay-common/node'
import { readKeyringFile } from '../../features/keys/keyring-file.ts'
import { parseKey } from '../../transport/keyring.ts'
import { parseSeedSource } from '../discovery/parse-seed.ts'
import { createKeyPair } from '../identity.ts'
import { checkNodeOptions } from '../options.ts'
import { optionsFromEnv } from './options-from-env.ts'

const KEY = 'c2VjcmV0c2VjcmV0c2Vjcg=='
const OTHER_KEY = 'b3RoZXJvdGhlcm90aGVybw=='

const folder = mkdtempSync(join(tmpdir(), 'hearsay-input-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))
afterEach(() => vi.restoreAllMocks())

let files = 0
function save(contents: string | Uint8Array): string {
  const path = join(folder, `file-${files++}`)
  writeFileSync(path, contents)
  return path
}

function warningsFor(environment: Record<string, string>): string[] {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  optionsFromEnv(environment)
  return warn.mock.calls.map(([message]) => String(message))
}

describe('environment variables', () => {
  // regression: advice-for-seeds-variable-leads-to-a-lone-node
  it.each(['HEARSAY_SEEDS', 'HEARSAY_SEED', 'HEARSAY_PEERS', 'HEARSAY_RETRY_JOIN'])(
    'advises a variable that joins, in the place of %s',
    (name) => {
      const [, advised = ''] = /did you mean (\w+)/.exec(warningsFor({ [name]: '10.0.0.1:7946' }).join()) ?? []
      expect(optionsFromEnv({ [advised]: '10.0.0.1:7946' })).toEqual({ join: ['10.0.0.1:7946'] })
    },
  )

  it('neither advises the variables of other programs, nor warns of them', () => {
    const others = { HEARSAY_SEED: '7', HEARSAY_SEEDS: '100', HEARSAY_TRACE: '1' }
    expect(warningsFor({ ...others, HEARSAY_TRACES: '1' })).toEqual([
      'optionsFromEnv(): unknown environment variable HEARSAY_TRACES',
    ])
  })

  it('reads booleans and choices in any case, and sums of durations', () => {
    const variables = { HEARSAY_COMPRESS: 'True', HEARSAY_PROFILE: 'WAN\r', HEARSAY_PAUSE_TOLERANCE_MS: '1m30s' }
    expect(optionsFromEnv({ ...variables, HEARSAY_SNAPSHOT: 'OFF' })).toEqual({
      compress: true,
      profile: 'wan',
      pauseToleranceMs: 90_000,
      snapshot: false,
    })
  })

  it.each([
    ['a b:1\tc', ['a', 'b:1', 'c']],
    ['"a, b"\r', ['a', 'b']],
    ['a exec:list --zone "eu 1",b', ['a', 'exec:list --zone "eu 1"', 'b']],
    ['file:/my seeds.txt', ['file:/my seeds.txt']],
    ['file:7946 exec:7946', ['file:7946', 'exec:7946']],
  ])('splits the seeds %j', (text, seeds) => {
    expect(optionsFromEnv({ HEARSAY_JOIN: text }).join).toEqual(seeds)
  })

  it.each([
    ['HEARSAY_NAME', 'web ', 'has whitespace around it'],
    ['HEARSAY_LABEL', 'prod\r', 'ends with a carriage return'],
    ['HEARSAY_LABEL', '"prod"', 'has quotes around it'],
    ['HEARSAY_DATA_DIR', 'data\r', 'ends with a carriage return'],
  ])('rejects %s=%j', (name, value, problem) => {
    expect(() => optionsFromEnv({ [name]: value })).toThrow(`${name}: the value ${problem}`)
  })

  it('does not take a port after a space for a host', () => {
    expect(() => optionsFromEnv({ HEARSAY_JOIN: '10.0.0.1 7946' })).toThrow('"7946" is not a host')
  })

  it('binds localhost to the loopback address', () => {
    expect(checkNodeOptions(optionsFromEnv({ HEARSAY_BIND: 'localhost:7000' })).bind).toEqual({
      host: '127.0.0.1',
      port: 7000,
    })
  })

  it('reads a key in quotes', () => {
    expect(optionsFromEnv({ HEARSAY_KEY: `"${KEY}"` }).key?.[0]).toBe(KEY)
    expect(parseKey(`'${KEY}'\n`)).toEqual(parseKey(KEY))
  })
})

describe('files', () => {
  it.each([
    `\ufeff# production\r\n${KEY} # new\r\n\r\n"${OTHER_KEY}"`,
    `\ufeff# production\n[\n  "${KEY}",\n  "${OTHER_KEY}"\n]\n`,
  ])('reads the key file %j', (text) => {
    expect([...(optionsFromEnv({ HEARSAY_KEY_FILE: save(text) }).key as string[])]).toEqual([KEY, OTHER_KEY])
  })

  it('names the line of a key file that is not a key, without quoting it', () => {
    expect(() => optionsFromEnv({ HEARSAY_KEY_FILE: save(`# keys\nKEY=${KEY}`) })).toThrow(
      /^HEARSAY_KEY_FILE: line 2 of the key file is neither a key in base64 nor a # comment$/,
    )
  })

  it('reads a keyring with a byte order mark', () => {
    expect(readKeyringFile(NODE_FILES, save(`\ufeff["${KEY}"]`))).toEqual([parseKey(KEY)])
  })

  it('reads an identity and an allow-list with comments', () => {
    const { privateKey, publicKey } = createKeyPair()
    const { strict } = optionsFromEnv({
      HEARSAY_STRICT_KEY_FILE: save(`# web-1\r\n${privateKey}\r\n`),
      HEARSAY_STRICT_ALLOW_FILE: save(`\ufeff# members\r\nweb #1 ${publicKey} # since May\r\n`),
    })
    expect([strict?.privateKey, strict?.allow]).toEqual([privateKey, { 'web #1': publicKey }])
  })

  it.each([
    ['UTF-16', Buffer.from(`\ufeff${KEY}`, 'utf16le')],
    ['UTF-16 without a byte order mark', Buffer.from(KEY, 'utf16le')],
    ['Latin-1', Buffer.from(`# clé\n${KEY}`, 'latin1')],
  ])('names the encoding as the problem of a file in %s', (_, bytes) => {
    expect(() => optionsFromEnv({ HEARSAY_KEY_FILE: save(bytes) })).toThrow('is not UTF-8 text')
  })

  it('rejects a huge file without reading it', () => {
    const path = save('')
    truncateSync(path, 3 * 2 ** 30)
    expect(() => optionsFromEnv({ HEARSAY_KEY_FILE: path })).toThrow('exceeds the size limit of 64 KiB')
  })

  it('reads several seeds on a line of a seed file', async () => {
    const seeds = await parseSeedSource(`file:${save('\ufeffa:1, b # two\r\n"c"#one\n10.0.0.1\td:2')}`, 7946)?.find()
    expect(seeds).toEqual([
      { host: 'a', port: 1 },
      { host: 'b', port: 7946 },
      { host: 'c', port: 7946 },
      { host: '10.0.0.1', port: 7946 },
      { host: 'd', port: 2 },
    ])
  })
})
