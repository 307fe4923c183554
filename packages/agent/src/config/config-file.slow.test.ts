import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import type { AgentOptions } from '../options.ts'
import { checkConfig } from './check-config.ts'
import { loadConfig } from './load-config.ts'

type Files = Readonly<Record<string, string | Buffer>>

/** Loads a directory. Messages name the files without it. */
async function load(files: Files, flags = {}): Promise<AgentOptions & { warnings: string[] }> {
  const folder = mkdtempSync(join(tmpdir(), 'hearsay-directory-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const relative = (text: string): string => text.replaceAll(`${folder}/`, '')
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
  }
  try {
    const { settings, warnings } = await loadConfig({ flags, environment: {}, file: folder })
    return { ...checkConfig(settings, 'the configuration').options, warnings: warnings.map(relative) }
  } catch (cause) {
    throw new Error(relative((cause as Error).message), { cause })
  }
}

const WEB = { name: 'web', port: 80, tags: ['v2'], meta: { a: 'b' }, checks: [{ ttlMs: 90_000 }] }
const FIELDS = '"name": "web", "port": 80, "tags": ["v2"], "meta": {"a": "b"}, "check": {"ttl": "1m30s"}'
const BODY = '{"Name": "web", "Port": 80, "Tags": ["v2"], "Meta": {"a": "b"}, "Checks": [{"TTL": "1m30s"}]}'
const HCL = 'name = "web"\nport = 80\ntags = ["v2"]\nmeta { a = "b" }\ncheck { ttl = "1m30s" }'

describe('a service definition', () => {
  // regression: ordinary-service-files-are-refused-or-misread
  it.each([
    ['a.hcl', `service {\n${HCL}\n}`],
    ['a.hcl', `\ufeff# web\r\nservices = [{\r\n${HCL.replaceAll('\n', ',\r\n').replaceAll(' {', ' = {')}\r\n}]`],
    ['a.hcl', `# web\rservice {\r${HCL.replaceAll('\n', '\r').replace('80', '"80"')}\r}`],
    ['WEB.JSON', `{"service": {${FIELDS}}}`],
    ['a.json', `{"Services": [{${FIELDS}}]}`],
    ['a.json', BODY],
    ['a.json', `[${BODY}]`],
    ['a.Yml', 'service: { name: web, port: 80, tags: [v2], meta: { a: b }, checks: { ttl: 1m 30s } }'],
  ])('is read from %s with %j', async (name, text) => {
    expect(await load({ [name]: text })).toEqual({ services: [WEB], warnings: [] })
  })

  it.each([`{${FIELDS}}`, BODY, `[${BODY}]`, `{"service": {${FIELDS}}}`, `{"services": [${BODY}]}`])(
    'is read from the flag %s',
    async (json) => {
      const file = { 'a.yaml': 'service: { name: replaced }' }
      expect((await load(file, { services: [json] })).services).toEqual([WEB])
    },
  )

  it('keeps the text of HCL 1, which has no templates', async () => {
    const check = '"notes" = <<-END\n  a\n   ${b}\n  END\nbody = "${A:-b} %{c} é"\nhttp = "http://a" interval = "1s"'
    const { services } = await load({ 'a.hcl': `service { name = "a" check {\n${check}\n} } service { name = "b" }` })
    expect(services).toEqual([
      { name: 'a', checks: [{ notes: 'a\n ${b}\n', body: '${A:-b} %{c} é', http: 'http://a', intervalMs: 1000 }] },
      { name: 'b', checks: [] },
    ])
  })

  it('may use YAML’s booleans, numbers as text, aliases and merge keys', async () => {
    const first = '- &base { name: a, enable_tag_override: yes, tags: [1.10, 010], meta: { v: 2, ok: true } }\n'
    const others = Array.from({ length: 200 }, (_, i) => `- { name: s${i}, <<: *base }\n`).join('')
    const { services, ui } = await load({ 'a.yaml': `ui: No\nservices:\n${first}${others}` })
    const shared = { enableTagOverride: true, tags: ['1.10', '010'], meta: { v: '2', ok: 'true' }, checks: [] }
    expect([ui, services?.length, services?.at(-1)]).toEqual([false, 201, { name: 's199', ...shared }])
  })

  it('has Consul’s default weights and order of checks', async () => {
    const text = 'service: { name: a, weights: { passing: 5 }, check: { ttl: 1s }, checks: [{ ttl: 2s }] }'
    expect((await load({ 'a.yaml': text })).services).toEqual([
      { name: 'a', weights: { passing: 5, warning: 1 }, checks: [{ ttlMs: 2000 }, { ttlMs: 1000 }] },
    ])
  })

  it('causes a warning for what has no effect', async () => {
    const files = {
      'a.yaml': '\nservice: { name: a, token: secret }',
      'b.json.txt': '',
      'c.json.bak': '',
      'd.json/e': '',
    }
    expect((await load(files)).warnings).toEqual([
      'b.json.txt is skipped: its name must end in .yaml, .yml, .json or .hcl',
      'a.yaml:2: Consul\'s "token" of a service has no effect in hearsay: remove it',
    ])
  })
})

describe('a configuration directory', () => {
  // regression: second-config-file-silently-drops-handlers-and-tags
  it('adds up the lists and maps of its files', async () => {
    const role = (name: string, store: object): string =>
      JSON.stringify({
        name,
        join: ['10.0.0.1', `${name}.example`],
        handlers: [`user=/opt/${name}.sh`],
        tags: { [name]: '1', last: name },
        nodeMeta: { [name]: '1' },
        stores: { [name]: {}, shared: store },
      })
    const files = { 'web.json': role('web', { policy: 'serve' }), 'lb.json': role('lb', { periodMs: 500 }) }
    expect(await load(files)).toEqual({
      name: 'web',
      join: ['10.0.0.1', 'lb.example', 'web.example'],
      handlers: ['lb', 'web'].map((name) => ({ on: 'user', run: [`/opt/${name}.sh`] })),
      tags: { lb: '1', web: '1', last: 'web' },
      nodeMeta: { lb: '1', web: '1' },
      stores: { lb: {}, web: {}, shared: { periodMs: 500, policy: 'serve' } },
      warnings: [],
    })
  })

  it('does not keep an encryption key that a later file replaces', async () => {
    const [old, current] = [1, 2].map((byte) => Buffer.alloc(32, byte).toString('base64'))
    expect((await load({ 'a.yaml': `key: ${old}`, 'b.yaml': `key: ${current}` })).key).toEqual([current])
  })

  it('takes hearsay’s settings in HCL, and those of Consul that mean the same', async () => {
    const files = {
      'a.hcl':
        'stores "a" {}\nstores "b" { periodMs = 500 }\nacl { anonymous = ["service::read"] }\nnode_meta { a = "1" }',
      'b.hcl': 'node_name = "n"\nlog_level = "ERR"\nenable_script_checks = true\ndns_config { node_ttl = "5s" }',
      'c.json': '{"enable_local_script_checks": true, "enable_script_checks": false, "nodeMeta": {"b": "2"}}',
    }
    expect(await load(files)).toMatchObject({
      stores: { a: {}, b: { periodMs: 500 } },
      acl: { anonymous: ['service::read'] },
      name: 'n',
      nodeMeta: { a: '1', b: '2' },
      scriptChecks: 'local',
      dns: { nodeTtlSeconds: 5 },
    })
  })

  it('names all of Consul’s settings that hearsay lacks at once', async () => {
    const files = {
      'a.hcl': 'server = true\nacl { enabled = true }',
      'b.json': '{\n"dns_config": {"max_stale": "1s"}}',
    }
    await expect(load(files)).rejects.toThrow(
      /^a\.hcl: "acl\.enabled" \(.*\), "server" \(there are no servers\), "dns_config\.max_stale" at b\.json:2 are settings/,
    )
  })
})

describe('a bad file', () => {
  const tags = Array.from({ length: 60_000 }, (_, i) => `t${i}`)
  const bomb = Array.from({ length: 12 }, (_, i) => `  - &a${i + 1} [${`*a${i},`.repeat(9)}]\n`).join('')
  const cases: Record<string, [name: string, text: string | Buffer, message: RegExp]> = {
    // regression: ordinary-service-files-are-refused-or-misread
    'a comment in JSON': [
      'a.json',
      '{"service": {"name": "a", "tags": [\n// "v1",\n"v2"]}}',
      /^a\.json:2: .*no comments/,
    ],
    'typographic quotes': ['a.json', '{"service": {"name": “web”}}', /^a\.json:1: .*column 22: .*plain double quotes/],
    'a trailing comma': ['a.json', '{"name": "a",\n}', /^a\.json:2: .*remove the comma/],
    'YAML in a JSON file': ['a.json', 'name: a', /^a\.json:1: invalid JSON/],
    'a repeated key': [
      'a.json',
      '{"service": {"name": "a"},\n"service": {}}',
      /^a\.json:2: the key "service" is repeated/,
    ],
    'a service that looks like settings': ['a.json', '{"name": "web", "port": 80}', /under the key "service"/],
    'an unquoted secret': [
      'a.hcl',
      '\nkey = SECRET',
      /^a\.hcl:2: invalid HCL: expected a value; a string needs double quotes$/,
    ],
    'truncated HCL': ['a.hcl', 'name = "a"\nlabel =\n', /^a\.hcl:2: .*ends in the middle/],
    'a bad escape': ['a.hcl', 'key = "SECRET\\777"', /^a\.hcl: invalid HCL: (?!.*SECRET)/],
    'a version that HCL would round': ['a.hcl', 'tags { v = 1.10 }', /put the number 1\.1 in quotes/],
    'a sidecar': ['a.hcl', 'service { name = "a" connect { sidecar_service {} } }', /does not support "connect"/],
    'a misspelled weight': ['a.yaml', 'service: { name: a, weights: { pasing: 2 } }', /did you mean "passing"/],
    'a list as metadata': ['a.yaml', 'service: { name: a, meta: [a] }', /meta must be a map/],
    'an endless port': ['a.yaml', 'service: { name: a, port: .inf }', /port: must be a number/],
    'Latin-1': ['a.hcl', Buffer.from('name = "é"', 'latin1'), /^a\.hcl: is not UTF-8/],
    'UTF-16': ['a.json', Buffer.from('\ufeff{}', 'utf16le'), /^a\.json: is not UTF-8/],
    'deep JSON': ['a.json', '['.repeat(100_000), /nested more than 64/],
    'deep HCL': ['a.hcl', `a = ${'['.repeat(200_000)}`, /nested more than 64/],
    'a YAML cycle': ['a.yaml', 'service: &a { meta: *a }', /is inside the value/],
    'a YAML bomb': ['a.yaml', `services:\n  - &a0 [a]\n${bomb}`, /aliases expanded.*1 MiB/],
    '60,000 tags in YAML': ['a.yaml', `tags:\n${tags.map((tag) => `  ${tag}: a\n`).join('')}`, /tags.*bytes/],
    '60,000 tags of a service': ['a.json', JSON.stringify({ service: { name: 'a', tags } }), /limit/],
    '60,000 tags in HCL': ['a.hcl', `tags {${tags.map((tag) => `${tag} = "a"\n`).join('')}}`, /limit of 256 KiB/],
  }

  it.each(Object.entries(cases))('is refused with the cause: %s', async (_, [name, text, message]) => {
    await expect(load({ [name]: text })).rejects.toThrow(message)
  })

  it('is refused before it is read if the directory is too large', async () => {
    const files = Object.fromEntries(Array.from({ length: 17 }, (_, i) => [`${i}.json`, Buffer.alloc(1 << 20)]))
    await expect(load(files)).rejects.toThrow('size limit of 16 MiB')
  })
})
