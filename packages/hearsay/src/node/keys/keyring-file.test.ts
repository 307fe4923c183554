import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { fingerprint } from '../keyring.ts'
import { checkKeys } from './check-keys.ts'
import { installing, MAX_KEYS, removing, using } from './edits.ts'
import { writeKeyringFile } from './keyring-file.ts'

const folder = mkdtempSync(join(tmpdir(), 'hearsay-keyring-'))
afterAll(() => rmSync(folder, { recursive: true }))

const [A, B] = [1, 2].map((byte) => Buffer.alloc(16, byte)) as [Buffer, Buffer]
const [a, b] = [A, B].map((key) => key.toString('base64')) as [string, string]

function fileOf(name: string, text: string): string {
  writeFileSync(join(folder, name), text, { mode: 0o644 })
  return join(folder, name)
}

describe('a keyring file', () => {
  it('gives the keys, the first of them primary; without it a given key begins it', async () => {
    const kept = checkKeys({ keyring: fileOf('serf', JSON.stringify([a, b, a])) })
    expect(kept?.keyring.fingerprints).toEqual([A, B].map(fingerprint))
    const keyring = join(folder, 'new')
    const begun = checkKeys({ keyring, key: a })
    expect(readdirSync(folder)).not.toContain('new') // nothing is kept before all options are found to be good
    await begun?.begin()
    expect([JSON.parse(readFileSync(keyring, 'utf8')), statSync(keyring).mode & 0o777]).toEqual([[a], 0o600])
    expect(() => checkKeys({ keyring, key: a })).toThrow(/keys are given, and .*new has some too: leave "key" out/)
  })

  it('is refused whole if anything in it is no key, without showing it', () => {
    const cases: [text: string, says: RegExp][] = [
      [`["${a}"`, /torn is no JSON list of keys in base64/],
      ['[]', /is no JSON list/],
      [`{"key": "${a}"}`, /is no JSON list/],
      [`["${a}", 7]`, /is no JSON list/],
      [`["${a}", "c2hvcnQ="]`, /torn, key 2: a key has 5 bytes, but must have 16, 24 or 32/],
      [' '.repeat(70_000), /has 70000 bytes: that is no keyring/],
    ]
    for (const [text, says] of cases) {
      const refused = expect(() => checkKeys({ keyring: fileOf('torn', text) }))
      refused.toThrow(expect.objectContaining({ code: 'ERR_BAD_KEY', message: expect.stringMatching(says) }))
      refused.not.toThrow(a)
    }
    expect(() => checkKeys({ keyring: join(folder, 'missing') })).toThrow(/is not there: copy that of another member/)
  })

  it('keeps its old text, and leaves nothing beside it, if the new one cannot be written', async () => {
    const path = join(folder, 'taken')
    await writeKeyringFile(join(folder, 'whole'), [A])
    await expect(writeKeyringFile(join(path, 'ring'), [B])).rejects.toThrow(/there is no such file or folder/)
    expect(readdirSync(folder).filter((name) => name.endsWith('.new'))).toEqual([])
  })
})

describe('changes of a ring', () => {
  it('put the key that is used first, and never take that one away', () => {
    const both = installing(B)([A])
    expect([both, installing(B)(both)]).toEqual([
      [A, B],
      [A, B],
    ])
    expect(using(B)(both)).toEqual([B, A])
    expect(removing(A)(using(B)(both))).toEqual([B])
    expect(removing(B)([A])).toEqual([A])
    expect(() => removing(A)(both)).toThrow(expect.objectContaining({ code: 'ERR_KEY_IN_USE' }))
    expect(() => using(B)([A])).toThrow(/is not in the ring: install it first/)
  })

  it('do not let it grow for ever', () => {
    const full = Array.from({ length: MAX_KEYS }, (_, i) => Buffer.alloc(16, i))
    expect(() => installing(Buffer.alloc(16, 99))(full)).toThrow(/has 12 keys already/)
  })
})
