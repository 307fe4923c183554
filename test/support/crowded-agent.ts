import { type Agent, type AgentOptions, createAgent } from '../../packages/agent/src/index.ts'
import { encodeTags } from '../../packages/hearsay/src/codec/serf/tags.ts'
import type { Plugin } from '../../packages/hearsay/src/node/plugin.ts'
import { type Alive, type Dead, type Suspect, SWIM_TAGS } from '../../packages/hearsay/src/membership/swim/messages.ts'
import { SERF_VERSIONS } from '../../packages/hearsay/src/membership/swim/versions.ts'

/** Changes members that exist only as SWIM messages. Member 7 has the name `m7`. */
export interface Crowd {
  /** Adds a member, or gives it a new incarnation and new tags. */
  alive(number: number): void
  suspect(number: number): void
  fail(number: number): void
  /** Calls `alive()` for every member that has not failed. */
  updateAll(): void
  /** Makes the oldest members fail, and adds as many new ones. */
  replace(count: number): void
}

const HOUR_MS = 3_600_000

/** Starts an agent that lists `count` further members with large tags. It never probes them. */
export async function crowdedAgent(count: number, options: AgentOptions = {}): Promise<Agent & { crowd: Crowd }> {
  const agent = await createAgent({
    name: 'observer',
    bind: '127.0.0.1:0',
    http: '127.0.0.1:0',
    admission: false,
    swim: { probeIntervalMs: HOUR_MS, pushPullIntervalMs: HOUR_MS },
    plugins: [crowdPlugin()] as never,
    ...options,
  })
  const { crowd } = agent.node as unknown as { crowd: Crowd }
  for (let number = 0; number < count; number++) crowd.alive(number)
  return Object.assign(agent, { crowd, [Symbol.asyncDispose]: () => agent.close() })
}

function crowdPlugin(): Plugin<{ readonly crowd: Crowd }> {
  return {
    name: 'crowd',
    setup(context) {
      const { swim, addresses } = context.membership
      const incarnations = new Map<number, number>()
      let nextNumber = 0
      const peerOf = (n: number) => addresses.peerAt(Uint8Array.of(127, 77, n >> 8, n), 7946)
      const about = (n: number) => ({ node: `m${n}`, incarnation: incarnations.get(n) ?? 0 })
      const receive = (n: number, message: Alive | Suspect | Dead): void =>
        context.run(() => swim.layer.onMessage(peerOf(n), message))
      const crowd: Crowd = {
        alive(n) {
          const incarnation = about(n).incarnation + 1
          incarnations.set(n, incarnation)
          nextNumber = Math.max(nextNumber, n + 1)
          const meta = encodeTags({ role: 'web', build: String(incarnation).padStart(200, '0') })
          receive(n, { tag: SWIM_TAGS.alive, ...about(n), peer: peerOf(n), meta, versions: SERF_VERSIONS })
        },
        suspect: (n) => receive(n, { tag: SWIM_TAGS.suspect, ...about(n), from: swim.layer.node }),
        fail(n) {
          receive(n, { tag: SWIM_TAGS.dead, ...about(n), from: swim.layer.node })
          incarnations.delete(n)
        },
        updateAll: () => incarnations.forEach((_, n) => crowd.alive(n)),
        replace(count) {
          for (const n of [...incarnations.keys()].slice(0, count)) {
            crowd.fail(n)
            crowd.alive(nextNumber)
          }
        },
      }
      return { crowd }
    },
  }
}
