import { X509Certificate } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createSecureContext, createServer, rootCertificates } from 'node:tls'
import { expect, it, onTestFinished, vi } from 'vitest'
import { hideField } from '../../../../test/support/hide-field.ts'
import { type Credentials, readAuthorities, setServerCredentials } from './credentials.ts'

it('ignores a CA that is commented out', () => {
  const folder = mkdtempSync(join(tmpdir(), 'hearsay-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const [removed = '', kept = ''] = rootCertificates
  writeFileSync(join(folder, 'ca.pem'), `${removed.replaceAll(/^/gm, '#')}\n${kept}`)
  expect(readAuthorities(join(folder, 'ca.pem'))).toBe(new X509Certificate(kept).toString())
})

it.each([true, false])('lets a server trust an intermediate CA if it can (has `_sharedCreds`: %s)', (hasField) => {
  if (!hasField) hideField('_sharedCreds')
  const allow = vi.spyOn(Object.getPrototypeOf(createSecureContext().context), 'setAllowPartialTrustChain')
  onTestFinished(() => allow.mockRestore())
  setServerCredentials(createServer(), { ca: rootCertificates[0] } as Credentials)
  expect(allow).toHaveBeenCalledTimes(hasField ? 1 : 0)
})
