import { setFlagsFromString } from 'node:v8'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { loadSparingly } from './load-sparingly.ts'

vi.mock('node:v8', () => ({ setFlagsFromString: vi.fn() }))

afterEach(() => {
  vi.unstubAllEnvs()
  vi.mocked(setFlagsFromString).mockClear()
})

describe('loadSparingly', () => {
  it('turns the compilers on again, even if loading fails', async () => {
    await expect(loadSparingly(() => Promise.reject(new Error('no')))).rejects.toThrow('no')
    const flags = vi.mocked(setFlagsFromString).mock.calls.flat()
    expect(flags.slice(-4)).toEqual(['--no-sparkplug', '--no-turbofan', '--sparkplug', '--turbofan'])
  })

  it('leaves the flags alone if the operator has set any', async () => {
    vi.stubEnv('NODE_OPTIONS', '--jitless')
    expect(await loadSparingly(() => Promise.resolve(1))).toBe(1)
    expect(setFlagsFromString).not.toHaveBeenCalled()
  })
})
