import { availableParallelism, cpus } from 'node:os'
import { mapOf } from '../../../../hearsay/src/codec/msgpack/containers.ts'
import { type Kind, text } from '../../../../hearsay/src/codec/msgpack/kinds.ts'
import type { NodeStats } from '../../../../hearsay/src/node/api.ts'
import type { HearsayNode } from '../../../../hearsay/src/node/hearsay-node.ts'
import type { Command } from '../command.ts'

type Facts = ReadonlyMap<string, string>

/** Groups of facts, as Serf's clients expect a map of maps. */
const STATS: Kind<ReadonlyMap<string, Facts>> = mapOf(mapOf(text))

/** Go's names, which Serf's agents tell, for what Node has names of its own for. */
const PLATFORMS: Readonly<Record<string, string>> = { win32: 'windows', x64: 'amd64', ia32: '386' }

/** What the agent is, and how it stands: Serf's names for all that it has too. Everything is text. */
export const stats: Command<object, ReadonlyMap<string, Facts>> = {
  body: STATS,
  run: ({ agent }) => {
    const { name, tags, stats: counted, encrypted } = agent.info()
    const body = new Map<string, Facts>([
      ['agent', facts({ name })],
      ['runtime', facts(runtime())],
      ['serf', facts({ ...standing(agent.node, counted), encrypted })],
      ['tags', facts(tags)],
      ['event_handlers', facts({})],
    ])
    return { body }
  },
}

function runtime(): Record<string, string | number> {
  return {
    os: PLATFORMS[process.platform] ?? process.platform,
    arch: PLATFORMS[process.arch] ?? process.arch,
    version: `node${process.versions.node}`,
    cpu_count: cpus().length,
    max_procs: availableParallelism(),
  }
}

function standing(node: HearsayNode, { health, clocks, queues, coordinateResets }: NodeStats): Record<string, number> {
  const members = node.members()
  return {
    members: members.length,
    failed: members.filter(({ status }) => status === 'failed').length,
    left: members.filter(({ status }) => status === 'left').length,
    health_score: health,
    member_time: clocks.member,
    event_time: clocks.event,
    query_time: clocks.query,
    intent_queue: queues.intents,
    event_queue: queues.events,
    query_queue: queues.queries,
    coordinate_resets: coordinateResets,
  }
}

function facts(values: Readonly<Record<string, string | number | boolean>>): Facts {
  return new Map(Object.entries(values).map(([name, value]) => [name, String(value)]))
}
