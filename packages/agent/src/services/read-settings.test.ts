import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { checkConfig } from '../config/check-config.ts'
import { loadConfig } from '../config/load-config.ts'
import type { AgentOptions } from '../options.ts'

async function load(files: Record<string, string>): Promise<AgentOptions> {
  const folder = mkdtempSync(join(tmpdir(), 'hearsay-definitions-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
  const { settings } = await loadConfig({ flags: {}, environment: {}, file: folder })
  return checkConfig(settings, 'the configuration').options
}

describe('service definitions in files', () => {
  it('are combined from a directory of Consul’s files', async () => {
    const check = { http: 'https://a/', tls_skip_verify: true, header: { x_y: ['1'] }, interval: '1m30s' }
    const web = { name: 'web', enable_tag_override: true, meta: { a_b: 'c' }, token: 't', check }
    const { services, checks } = await load({
      'web.json': JSON.stringify({ service: web }, null, '\t'),
      'more.json': '{"services":[{"name":"db","replicate":true}],"check":{"name":"c","service_id":"web","ttl":"5s"}}',
    })
    expect(services).toEqual([
      { name: 'db', replicate: true, checks: [] },
      {
        name: 'web',
        enableTagOverride: true,
        meta: { a_b: 'c' },
        checks: [{ http: 'https://a/', tlsSkipVerify: true, headers: { x_y: ['1'] }, intervalMs: 90_000 }],
      },
    ])
    expect(checks).toEqual([{ name: 'c', serviceId: 'web', ttlMs: 5000 }])
  })

  it.each([
    ['a.yaml', 'services:\n  - name: a\n  - { name: b, prot: 1 }', /a\.yaml:3: .*did you mean "port"/],
    ['a.yaml', 'check: { name: a, ttl: 10 }', /ttl needs a unit/],
    ['a.yaml', 'check: { name: a, ttl: soon }', /must be a duration/],
    ['a.yaml', 'services: [{ name: a }, { name: a }]', /two services have the ID "a"/],
    ['a.yaml', 'check: { name: a, args: [id], interval: 1s }', /set scriptChecks/],
    ['a.yaml', 'services: [web]', /must be an object/],
    ['a.yaml', 'nodeMeta: { "a b": c }', /invalid characters/],
  ])('are refused: %s with %j', async (name, text, message) => {
    await expect(load({ [name]: text })).rejects.toThrow(message)
  })
})
