import { afterEach, describe, expect, it, vi } from 'vitest'
import { createContext } from './command-context.ts'

afterEach(() => vi.unstubAllEnvs())

function addressOf(http: string | undefined, variable: string | undefined): string {
  vi.stubEnv('HEARSAY_HTTP_ADDR', variable)
  return createContext(http === undefined ? {} : { http }).client.address
}

describe('the agent address', () => {
  it('comes from the flag, then the environment variable, then the default', () => {
    expect(addressOf('127.0.0.1:1', '127.0.0.1:2')).toBe('127.0.0.1:1')
    expect(addressOf(undefined, '127.0.0.1:2')).toBe('127.0.0.1:2')
    expect(addressOf(undefined, undefined)).toBe('127.0.0.1:8500')
  })

  it('is the default if the variable is empty', () => {
    expect(addressOf(undefined, '')).toBe('127.0.0.1:8500')
  })

  // regression: consul-variables-break-the-cli
  it("takes its scheme from CONSUL_HTTP_SSL only if it is Consul's", () => {
    vi.stubEnv('CONSUL_HTTP_SSL', 'true')
    vi.stubEnv('CONSUL_HTTP_ADDR', '127.0.0.1:3')
    expect(addressOf('127.0.0.1:1', undefined)).toBe('127.0.0.1:1')
    expect(addressOf(undefined, '127.0.0.1:2')).toBe('127.0.0.1:2')
    expect(addressOf(undefined, undefined)).toBe('https://127.0.0.1:3')
  })

  it('may be written as a URL', () => {
    expect(addressOf('http://127.0.0.1:1/', undefined)).toBe('127.0.0.1:1')
    expect(addressOf(undefined, 'http://[::1]:2')).toBe('[::1]:2')
  })
})

describe('the output of a command', () => {
  it('is JSON with --json', () => {
    expect(createContext({ json: true }).output.mode).toBe('json')
  })
})
