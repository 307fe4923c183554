import { describe, expect, it } from 'vitest'
import { KINDS, Site } from './site.ts'

// regression: closed-document-opens-empty-on-the-other-server
describe.for(['store', 'yjs'] as const)('a closed %s', (kind) => {
  it('opens with its latest content on either server, and is released again', async () => {
    const site = new Site(KINDS[kind])
    const [a, b] = await site.start('a', 'b')
    await site.visit(a, (words) => words.add('monday'))
    expect(await site.visit(b, (words) => words.add('tuesday'))).toEqual(['monday'])
    expect(await site.isLocked('a')).toBe(false)
    expect(await site.visit(a)).toEqual(['monday', 'tuesday'])
    expect(site.warnings.filter((warning) => !warning.startsWith('ERR_UNCONFIRMED'))).toEqual([])
  })
})
