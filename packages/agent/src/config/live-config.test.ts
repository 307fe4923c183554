import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import type { HearsayNode } from '../../../hearsay/src/node/hearsay-node.ts'
import type { AdjustableLogger } from '../log/log-level.ts'
import { checkConfig } from './check-config.ts'
import { LiveConfig } from './live-config.ts'
import { loadConfig } from './load-config.ts'

const folder = mkdtempSync(join(tmpdir(), 'hearsay-live-'))
afterAll(() => rmSync(folder, { recursive: true }))

const file = join(folder, 'hearsay.yaml')

/** A configuration that was read, and what became of node and log when it was read again as `text`. */
async function reloader(before: string): Promise<(text: string) => Promise<unknown>> {
  writeFileSync(file, before)
  const { config } = await LiveConfig.load({ flags: { name: ['a'] }, environment: {}, file })
  const seen: { tags: unknown; level: string } = { tags: 'as before', level: 'as before' }
  const node = { setTags: (tags: unknown) => void (seen.tags = tags) } as unknown as HearsayNode
  return async (text) => {
    writeFileSync(file, text)
    const outcome = await config
      .reload(node, seen as unknown as AdjustableLogger)
      .catch((error: Error) => error.message)
    return [outcome, seen.tags, seen.level]
  }
}

describe('a configuration that is read again', () => {
  it('changes tags and log level at once, and says what needs a restart until it has had one', async () => {
    const reload = await reloader('tags: { role: web }\nprofile: lan')
    expect(await reload('tags: { role: db }\nlogLevel: debug\nprofile: wan')).toEqual([
      { applied: ['logLevel', 'tags'], needRestart: ['profile'] },
      { role: 'db' },
      'debug',
    ])
    expect(await reload('logLevel: debug\nprofile: wan')).toEqual([
      { applied: ['tags'], needRestart: ['profile'] },
      {},
      'debug',
    ])
    expect(await reload('profile: lan\nlogLevel: debug')).toMatchObject([{ applied: [], needRestart: [] }, {}, 'debug'])
  })

  it('changes nothing if an agent could not begin with it', async () => {
    const reload = await reloader('tags: { role: web }')
    for (const [wrong, says] of [
      ['profil: lan', /hearsay\.yaml:3: unknown key "profil"/],
      ['swim: { probeTimeoutMs: 5000 }', /^the configuration: swim\.probeTimeoutMs is 5000/],
      ['http: 0.0.0.0', /would let anyone who reaches it steer/],
      ['stores: { carts: { policy: read-only-minority } }', /give the node the option partition/],
      [`label: ${'x'.repeat(300)}`, /label/],
    ] as const)
      expect(await reload(`tags: { role: db }\nlogLevel: debug\n${wrong}`)).toEqual([
        expect.stringMatching(says),
        'as before',
        'as before',
      ])
  })
})

describe('a folder of configuration files', () => {
  it('is read by name: a later file counts before an earlier one, and others are passed over', async () => {
    const parts = join(folder, 'parts')
    mkdirSync(parts)
    const texts = {
      '10-all.yaml': 'name: a\nprofile: wan',
      '20-here.json': '{"name": "b"}',
      'notes.txt': '?',
      '.x.yaml': '?',
    }
    for (const [name, text] of Object.entries(texts)) writeFileSync(join(parts, name), text)
    const { settings } = await loadConfig({ flags: {}, environment: {}, file: parts })
    expect(checkConfig(settings, parts).options).toEqual({ name: 'b', profile: 'wan' })
    expect(settings.get('name')?.where).toBe(`${join(parts, '20-here.json')}:1`)
  })
})
