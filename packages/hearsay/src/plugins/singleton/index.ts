import { badOption, checkString } from '../../base/errors.ts'
import { utf8Length } from '../../base/utf8.ts'
import { checkOptionTypes } from '../../node/option-types.ts'
import type { Plugin } from '../../node/plugin.ts'
import { ring } from '../ring/index.ts'
import type { SingletonApi } from './api.ts'
import { SingletonRunner } from './runner.ts'

export type * from './api.ts'

/**
 * Runs a task on one member of the cluster, and on another when that one leaves or fails. It adds `node.singleton()`, and
 * installs the ring plugin.
 *
 * @example
 * const node = await createNode({ plugins: [singleton()] })
 * node.singleton('migrations', () => console.log(`${node.name} runs the migrations`))
 */
export function singleton(): Plugin<SingletonApi> {
  return {
    name: 'singleton',
    setup(context) {
      const rings = context.use(ring())
      const runners = new Map<string, SingletonRunner>()
      context.hook('closing', () => {
        for (const runner of runners.values()) runner.stop()
      })
      return {
        singleton(name, task, options = {}) {
          const length = utf8Length(checkString('a singleton name', name))
          if (length < 1 || length > 100) throw badOption(`singleton name is ${length} bytes, but must be 1 to 100`)
          if (typeof task !== 'function') throw badOption(`the task of singleton "${name}" must be a function`)
          checkOptionTypes(options, { tags: ['object'], requireQuorum: ['boolean'], handoffTimeoutMs: ['number'] })
          if (runners.has(name)) throw badOption(`singleton "${name}" already exists on this node: close it first`)
          const { handoffTimeoutMs = 10_000 } = options
          const election = rings.ring(`singleton:${name}`, { ...options, handoffTimeoutMs })
          const runner = new SingletonRunner(context, name, election, task, handoffTimeoutMs, () =>
            runners.delete(name),
          )
          runners.set(name, runner)
          return runner
        },
      }
    },
  }
}
