import { describe, expect, it } from 'vitest'
import { VERSION } from '../../../../agent/src/version.ts'
import { checkoutRoot, codeVersion } from './code-version.ts'

describe('codeVersion', () => {
  it('starts with the package version, and appends the commit in a checkout', () => {
    const [version, commit] = codeVersion().split('+')
    expect(version).toBe(VERSION)
    if (commit !== undefined) expect(commit).toMatch(/^[0-9a-f]{12,}(-dirty)?$/)
    expect(codeVersion()).toBe(codeVersion())
  })

  it('finds the checkout from the sources and the bundle, but not from an installed package', () => {
    expect(checkoutRoot('file:///repo/packages/lab/dist/chunk-1.js')).toBe('/repo/')
    expect(checkoutRoot('file:///repo/packages/lab/src/cli/sim/code-version.ts')).toBe('/repo/')
    expect(checkoutRoot('file:///repo/.build/packages/lab/src/cli/sim/code-version.js')).toBe('/repo/')
    expect(checkoutRoot('file:///app/packages/lab/node_modules/hearsay-lab/dist/main.js')).toBeUndefined()
  })
})
