import { X509Certificate } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { rootCertificates } from 'node:tls'
import { expect, it, onTestFinished } from 'vitest'
import { readAuthorities } from './credentials.ts'

it('ignores a CA that is commented out', () => {
  const folder = mkdtempSync(join(tmpdir(), 'hearsay-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const [removed = '', kept = ''] = rootCertificates
  writeFileSync(join(folder, 'ca.pem'), `${removed.replaceAll(/^/gm, '#')}\n${kept}`)
  expect(readAuthorities(join(folder, 'ca.pem'))).toBe(new X509Certificate(kept).toString())
})
