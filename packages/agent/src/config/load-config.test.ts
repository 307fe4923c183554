import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { ConfigError, variableName } from 'hearsay-common/settings'
import { agentOptions, logOptions } from './agent-options.ts'
import { loadConfig, type ConfigSources } from './load-config.ts'
import { flagName, SETTINGS } from './settings.ts'

const folder = mkdtempSync(join(tmpdir(), 'hearsay-config-'))
afterAll(() => rmSync(folder, { recursive: true }))

function writeConfig(text: string, name = 'hearsay.yaml'): string {
  const path = join(folder, name)
  writeFileSync(path, text)
  return path
}

async function load(sources: Partial<ConfigSources>): Promise<ReturnType<typeof agentOptions>> {
  return agentOptions((await loadConfig({ flags: {}, environment: {}, ...sources })).settings)
}

async function loadError(sources: Partial<ConfigSources>): Promise<string> {
  try {
    await load(sources)
  } catch (error) {
    if (error instanceof ConfigError) return error.message.replace(`${folder}/`, '')
    throw error
  }
  return 'no error'
}

const FILE = `
# a member
name: from-file
bind: 127.0.0.1:7000
join: [10.0.0.1, 10.0.0.2]
tags:
  role: web
  version: 1.10
profile: wan
swim:
  probeTimeoutMs: 2500
  eagerGossip: false
insecureGossip: true
`

describe('a configuration', () => {
  it('accepts durations in the syntax of the command line', async () => {
    const file = writeConfig('stores: { s: { periodMs: 1.1s } }\nhandlers: [{ run: notify, timeoutMs: 2m }]')
    const flags = { swim: ['probeTimeoutMs=250ms', 'probeIntervalMs=900'], partition: ['expected=3', 'forgetMs=2h'] }
    expect(await load({ file, flags })).toMatchObject({
      stores: { s: { periodMs: 1100 } },
      handlers: [{ timeoutMs: 120_000 }],
      swim: { probeTimeoutMs: 250, probeIntervalMs: 900 },
      partition: { forgetMs: 7_200_000 },
    })
  })

  it('comes from a file', async () => {
    expect(await load({ file: writeConfig(FILE) })).toEqual({
      name: 'from-file',
      bind: '127.0.0.1:7000',
      join: ['10.0.0.1', '10.0.0.2'],
      tags: { role: 'web', version: '1.10' },
      profile: 'wan',
      swim: { probeTimeoutMs: 2500, eagerGossip: false },
      insecureGossip: true,
    })
  })

  it('may be JSON', async () => {
    const file = writeConfig('{"name": "a", "join": "10.0.0.1", "http": "off"}', 'hearsay.json')
    expect(await load({ file })).toEqual({ name: 'a', join: ['10.0.0.1'], http: false })
  })

  it('sets the RPC address and key', async () => {
    const file = writeConfig('secret\n', 'rpc-key')
    const flags = { rpc: ['127.0.0.1:7373'], rpcAuthFile: [file] }
    expect(await load({ flags })).toEqual({ rpc: '127.0.0.1:7373', rpcAuthKey: 'secret' })
    expect(await load({ flags: { rpc: ['off'] } })).toEqual({ rpc: false })
    expect(await loadError({ flags: { rpcAuthFile: [writeConfig(' ', 'nothing')] } })).toBe(
      '--rpc-auth-file: nothing contains no key',
    )
    expect(await loadError({ flags: { rpcAuthFile: ['/none'] } })).toMatch(
      /^--rpc-auth-file: the key file cannot be read/,
    )
  })

  it('may be empty', async () => {
    expect(await load({ file: writeConfig('') })).toEqual({})
    expect(await load({})).toEqual({})
  })

  it('enables the accrual detector when its setting is present, even if empty', async () => {
    expect(await load({ file: writeConfig('accrual: {}') })).toEqual({ accrual: {} })
    expect(await load({ flags: { accrual: ['threshold=10', 'intervalMs=250'] } })).toEqual({
      accrual: { threshold: 10, intervalMs: 250 },
    })
    expect(await loadError({ flags: { accrual: ['treshold=10'] } })).toMatch(/did you mean "threshold"\?/)
  })

  it('enables the adaptive threshold and adaptive probe timeouts', async () => {
    expect(await load({ flags: { accrual: ['adaptive=true'], swim: ['adaptiveTimeouts=true'] } })).toEqual({
      accrual: { adaptive: true },
      swim: { adaptiveTimeouts: true },
    })
    expect(await load({ file: writeConfig('accrual: { adaptive.max: 20 }') })).toEqual({
      accrual: { adaptive: { max: 20 } },
    })
  })

  it('enables partition detection, with a string policy', async () => {
    const partition = { expected: 5, policy: 'read-only-minority' }
    expect(await load({ flags: { partition: ['expected=5', 'policy=read-only-minority'] } })).toEqual({ partition })
  })

  it('lists stores, with per-store settings in a file', async () => {
    const file = writeConfig(
      'dataDir: /var/lib/hearsay\nstores:\n  inventory:\n  carts: { policy: read-only-minority, periodMs: 500, conflicts: { cart/: all } }\n',
    )
    const carts = { policy: 'read-only-minority', periodMs: 500, conflicts: { 'cart/': 'all' } }
    expect(await load({ file })).toEqual({ dataDir: '/var/lib/hearsay', stores: { inventory: {}, carts } })
    expect(await load({ flags: { stores: ['a', 'b'] } })).toEqual({ stores: { a: {}, b: {} } })
    expect(await load({ environment: { HEARSAY_STORES: 'a, b' } })).toEqual({ stores: { a: {}, b: {} } })
    for (const [text, message] of [
      ['stores: { a: { polici: serve } }', 'hearsay.yaml:1: a: unknown setting "polici"; did you mean "policy"?'],
      ['stores: { a: { conflicts: all } }', 'hearsay.yaml:1: a: conflicts must be a map of key prefixes'],
      ['stores: { a: { policy: { b: c } } }', 'hearsay.yaml:1: a: policy must be a string or a number'],
      ['stores: { a: [b] }', 'hearsay.yaml:1: stores must be a map of names to maps of settings'],
    ] as const)
      expect(await loadError({ file: writeConfig(text) })).toContain(message)
  })

  it('lists event handlers, with per-handler settings in a file', async () => {
    const long = '{ on: [member-join, query:load], run: [notify, a b], timeoutMs: 500, format: json, onStart: true }'
    const both = { on: 'member-join,query:load', run: ['notify', 'a b'], timeoutMs: 500, format: 'json', onStart: true }
    const text = `handlers:\n- ${long}\n- { run: notify "a b" }\n- user=notify\n`
    expect(await load({ file: writeConfig(text) })).toEqual({
      handlers: [both, { run: ['notify', 'a b'] }, { on: 'user', run: ['notify'] }],
    })
    const handlers = [{ on: 'user,query', run: ['a'] }, { run: ['b', 'c'] }]
    expect(await load({ flags: { handlers: ['user,query=a', 'b c'] } })).toEqual({ handlers })
    expect(await load({ environment: { HEARSAY_HANDLERS: 'user,query=a\nb c\n' } })).toEqual({ handlers })
    for (const [invalid, message] of [
      ['handlers: [{ on: user }]', 'hearsay.yaml:1: the command is empty'],
      ['handlers: [{ run: a, onStrat: true }]', 'unknown setting "onStrat"; did you mean "onStart"?'],
      ['handlers: [{ run: a | b }]', '| requires a shell'],
      ['handlers: [{ run: a, on: joined }]', 'unknown handler event "joined"'],
      ['handlers: [[a]]', 'handlers must be a list of strings or of maps of settings'],
    ] as const)
      expect(await loadError({ file: writeConfig(invalid) })).toContain(message)
  })

  it('prefers flags to the environment, and the environment to the file', async () => {
    const environment = {
      HEARSAY_NAME: 'from-environment',
      HEARSAY_BIND: '127.0.0.1:7001',
      HEARSAY_TAGS: 'role=db, zone=a',
      HEARSAY_CONFIG: writeConfig(FILE),
    }
    const options = await load({ environment, flags: { name: ['from-flag'], tags: ['role=cache'] } })
    expect(options).toMatchObject({
      name: 'from-flag',
      bind: '127.0.0.1:7001',
      tags: { role: 'cache' },
      profile: 'wan',
    })
    expect(await load({ environment, flags: {} })).toMatchObject({ tags: { role: 'db', zone: 'a' } })
  })

  it('parses booleans the same way in every source', async () => {
    for (const [text, value] of [
      ['yes', true],
      ['on', true],
      ['0', false],
      ['false', false],
    ] as const) {
      expect(await load({ flags: { compress: [text] } })).toEqual({ compress: value })
      expect(await load({ environment: { HEARSAY_INSECURE_GOSSIP: text } })).toEqual({ insecureGossip: value })
      expect(await load({ flags: { swim: [`eagerGossip=${text}`] } })).toEqual({ swim: { eagerGossip: value } })
    }
  })

  it('reads a list from repeated flags, a comma-separated variable, or a file', async () => {
    const seeds = ['10.0.0.1', '10.0.0.2:7000']
    expect(await load({ flags: { join: seeds } })).toEqual({ join: seeds })
    expect(await load({ environment: { HEARSAY_JOIN: ' 10.0.0.1,, 10.0.0.2:7000 ' } })).toEqual({ join: seeds })
    expect(await load({ file: writeConfig('join:\n- 10.0.0.1\n- 10.0.0.2:7000\n') })).toEqual({ join: seeds })
    expect(await load({ flags: { join: ['10.0.0.9'] }, environment: { HEARSAY_JOIN: '10.0.0.1' } })).toEqual({
      join: ['10.0.0.9'],
    })
  })

  it('treats an empty variable as unset', async () => {
    const environment = { HEARSAY_NAME: '', HEARSAY_CONFIG: '', HEARSAY_TAGS: '' }
    expect(await load({ environment })).toEqual({})
  })

  it('rejects a file larger than 1 MiB', async () => {
    expect(await loadError({ file: writeConfig(`name: ${'x'.repeat(1 << 20)}`, 'large.yaml') })).toBe(
      'large.yaml: exceeds the size limit of 1 MiB',
    )
  })

  it('prefers the file named on the command line', async () => {
    const environment = { HEARSAY_CONFIG: writeConfig(FILE) }
    expect(await load({ environment, file: writeConfig('name: other', 'other.yaml') })).toEqual({ name: 'other' })
  })

  it('reports the file, line and closest match of an unknown key', async () => {
    expect(await loadError({ file: writeConfig('name: a\nbnd: x\n') })).toMatch(
      /^hearsay\.yaml:2: unknown key "bnd"; did you mean "bind"\?/,
    )
    expect(await loadError({ file: writeConfig('bind_addr: a') })).toMatch(/is a setting of Consul/)
    expect(await loadError({ file: writeConfig('swim: {probeTimeout: 1}') })).toMatch(
      /^hearsay\.yaml:1: unknown setting "probeTimeout"; did you mean "probeTimeoutMs"\?/,
    )
  })

  it('reports the location of an invalid value, and what is expected', async () => {
    expect(await loadError({ file: writeConfig('name: a\njoin: {a: b}') })).toBe(
      'hearsay.yaml:2: join must be a string or a list of strings',
    )
    expect(await loadError({ file: writeConfig('insecureGossip: perhaps') })).toBe(
      'hearsay.yaml:1: insecureGossip: "perhaps" must be true or false',
    )
    expect(await loadError({ file: writeConfig('- a') })).toMatch(/^hearsay\.yaml:1: must be a map/)
    expect(await loadError({ file: writeConfig('a: [') })).toMatch(/^hearsay\.yaml:1: /)
    expect(await loadError({ file: writeConfig('name: a\nname: b') })).toMatch(
      /^hearsay\.yaml:2: the key "name" is repeated/,
    )
    expect(await loadError({ file: join(folder, 'missing.yaml') })).toMatch(/^missing\.yaml: cannot be read: ENOENT/)
    expect(await loadError({ flags: { profile: ['lam'] } })).toMatch(/^--profile: .*did you mean "lan"/)
    expect(await loadError({ flags: { transport: ['tpc'] } })).toBe(
      '--transport: transport is "tpc", but must be one of udp+tcp, tcp, alertmanager-tls; did you mean "tcp"?',
    )
    expect(await loadError({ flags: { swim: ['eagerGossip=perhaps'] } })).toBe(
      '--swim: eagerGossip: "perhaps" must be true or false',
    )
    expect(await loadError({ flags: { tags: ['role'] } })).toBe('--tag: "role" is not KEY=VALUE')
    expect(await loadError({ environment: { HEARSAY_INSECURE_GOSSIP: 'maybe' } })).toMatch(
      /^HEARSAY_INSECURE_GOSSIP: "maybe" must be true or false/,
    )
    expect(await loadError({ flags: { swim: ['probeTimeoutMs=soon'] } })).toBe(
      '--swim: probeTimeoutMs is "soon", but must be a number of milliseconds or a duration, such as 2s',
    )
  })

  it('reads keys from a file: one per line, or a Serf keyring', async () => {
    expect(await load({ flags: { keyFile: [writeConfig('QUJD\nREVG\n', 'keys')] } })).toEqual({ key: ['QUJD', 'REVG'] })
    expect(await load({ flags: { keyFile: [writeConfig('["QUJD"]', 'keyring')] } })).toEqual({ key: ['QUJD'] })
  })

  it('never shows a key in an error', async () => {
    const errors = [
      await loadError({ flags: { keyFile: [writeConfig('["QUJD', 'torn')] } }),
      await loadError({ flags: { keyFile: [writeConfig('', 'empty')] } }),
      await loadError({ flags: { keyFile: [writeConfig('QUJD', 'keys')], key: ['QUJD'] } }),
    ]
    expect(errors).toEqual([
      '--key-file: the key file is not a JSON array of base64 strings',
      '--key-file: empty contains no key',
      '--key-file: keys are also set by --key: use only one of the two',
    ])
  })

  it('warns about unknown variables, except those that Kubernetes injects', async () => {
    const environment = {
      HEARSAY_NMAE: 'a',
      HEARSAY_SERVICE_HOST: '10.0.0.1',
      HEARSAY_PORT_7946_TCP: 'x',
      HEARSAY_TRACE: 'y',
    }
    const { warnings } = await loadConfig({ flags: {}, environment })
    expect(warnings).toEqual(['unknown environment variable HEARSAY_NMAE; did you mean HEARSAY_NAME?'])
  })

  it('sets the log level and format', async () => {
    const of = async (flags: ConfigSources['flags']): Promise<unknown> =>
      logOptions((await loadConfig({ flags, environment: {} })).settings)
    expect(await of({})).toEqual({ level: 'info', format: 'text' })
    expect(await of({ logLevel: ['debug'], logFormat: ['json'] })).toEqual({ level: 'debug', format: 'json' })
    await expect(of({ logLevel: ['loud'] })).rejects.toThrow(/must be one of debug, info, warn, error/)
  })
})

describe('the list of settings', () => {
  it('gives each setting a unique flag and a variable', () => {
    expect(new Set(SETTINGS.map(flagName)).size).toBe(SETTINGS.length)
    expect(SETTINGS.map(variableName)).toContain('HEARSAY_KEY_FILE')
  })
})

describe('the strong store', () => {
  it('is embedded, or etcd with its settings', async () => {
    expect(await load({ flags: { strongStore: ['embedded:db'] } })).toEqual({ strongStore: { embedded: 'db' } })
    const passwordFile = writeConfig('secret\n', 'password')
    const file = writeConfig(
      `strongStore: etcd:https://a:1,https://b:2\netcd: { user: app, ca: /ca.pem, passwordFile: ${passwordFile} }`,
    )
    const password = expect.toSatisfy((read: () => string) => read() === 'secret')
    const etcd = { endpoints: ['https://a:1', 'https://b:2'], user: 'app', password, tls: { ca: '/ca.pem' } }
    expect(await load({ file })).toEqual({ strongStore: { etcd } })
  })

  it('is not left out silently after a mistake', async () => {
    expect(await loadError({ flags: { strongStore: ['embedded'] } })).toContain('must be embedded:NODE or etcd:URL,URL')
    expect(await loadError({ file: writeConfig('etcd: { user: app }') })).toContain('need --strong-store')
  })
})
