import { AsyncLocalStorage, createHook } from 'node:async_hooks'
import { createNode } from '../../../packages/hearsay/src/index.ts'
import { CALLBACKS, type Cluster, pluginsOf, type Recorder } from '../../features/context/callbacks.ts'
import { waitUntil } from '../../support/wait-until.ts'
import type { Check } from '../check.ts'

/** The resources that outlive a call, and would keep its context. */
const LASTING = new Set(['TCPWRAP', 'TCPSERVERWRAP', 'UDPWRAP', 'Timeout'])

/** No callback of the public API sees the `AsyncLocalStorage` of a request that has nothing to do with it. */
export const check: Check = {
  name: 'context',
  title: 'every callback runs in the context in which it was registered, and sockets and timers belong to no request',
  async run(_size, report) {
    const tenant = new AsyncLocalStorage<string>()
    const seen = new Map<string, { readonly expected: (string | undefined)[]; readonly actual: Set<unknown> }>()
    const spy = (name: string, ...expected: (string | undefined)[]): (() => void) => {
      const entry = seen.get(name) ?? { expected, actual: new Set() }
      seen.set(name, entry)
      return () => void entry.actual.add(tenant.getStore())
    }
    const recorder: Recorder = {
      within: (name, action) => tenant.run(name, action),
      register: (name, action) => tenant.run(name, () => action(spy(name, name))),
      spy,
      called: (...names) =>
        waitUntil(`${names.join(', ')} ran`, () => names.every((name) => seen.get(name)?.actual.size !== 0)),
    }
    const owned = new Set<string>()
    const hook = createHook({
      init(_id, type) {
        const stack = LASTING.has(type) && tenant.getStore() !== undefined ? deepStack() : ''
        const creator = stack
          .split('\n')
          .find((line) => /\/(?:packages|test|node_modules)\//.test(line) && !line.includes('/verify/'))
        if (creator?.includes('/packages/') === true) owned.add(`${type} ${creator.trim()}`)
      },
    }).enable()
    const start = (name: string, join: string[]) =>
      tenant.run(`the request that created ${name}`, () => {
        const logger = { debug() {}, info: spy('logger', undefined), warn: spy('logger', undefined), error() {} }
        const aggregation = { periodMs: 50, cycles: 6 }
        return createNode({
          name,
          join,
          bind: '127.0.0.1:0',
          key: new Uint8Array(32),
          logger,
          aggregation,
          plugins: pluginsOf(recorder),
        })
      })
    const a = await start('a', [])
    const b = await start('b', [a.address])
    const cluster: Cluster = { a, b, start: (name) => start(name, [a.address]) }
    try {
      await waitUntil('both nodes know each other', () => a.members().length === 2 && b.members().length === 2)
      for (const [name, run] of Object.entries(CALLBACKS)) {
        report.progress(name)
        await tenant.run(`another request, for ${name}`, () => run(cluster, recorder))
        report.expect(tenant.getStore() === undefined, `a promise of ${name} has resumed in another context`)
      }
    } finally {
      await Promise.all([a.close(), b.close()])
      hook.disable()
      tenant.disable()
    }
    report.figure('callbacks', seen.size)
    for (const [name, { expected, actual }] of seen) {
      const wrong = [...actual].filter((store) => !expected.includes(store as string))
      report.expect(actual.size > 0, `${name} never ran`)
      report.expect(wrong.length === 0, `${name} ran in the context of: ${wrong.map(String).join('; ')}`)
    }
    for (const resource of owned) report.expect(false, `created in the context of a request: ${resource}`)
  },
}

function deepStack(): string {
  const { stackTraceLimit } = Error
  Error.stackTraceLimit = 30
  const { stack = '' } = new Error('the creator')
  Error.stackTraceLimit = stackTraceLimit
  return stack
}
