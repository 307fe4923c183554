import { availableParallelism, cpus } from 'node:os'
import type { HearsayNode, NodeStats } from 'hearsay'
import { type GoCodec, mapOf, text } from 'hearsay-common/msgpack'
import type { RpcCommand } from '../command.ts'

type StatsSection = ReadonlyMap<string, string>

/** Statistics by section. Serf clients expect a map of maps. */
const STATS: GoCodec<ReadonlyMap<string, StatsSection>> = mapOf(mapOf(text))

/** Maps Node.js platform and architecture names to Go's names, where they differ. */
const PLATFORMS: Readonly<Record<string, string>> = { win32: 'windows', x64: 'amd64', ia32: '386' }

/** Returns the agent's statistics as strings, with the same keys as in Serf. */
export const stats: RpcCommand<object, ReadonlyMap<string, StatsSection>> = {
  body: STATS,
  run: ({ agent }) => {
    const { name, tags, stats: nodeStats, encrypted } = agent.info()
    const body = new Map<string, StatsSection>([
      ['agent', section({ name })],
      ['runtime', section(runtime())],
      ['serf', section({ ...serfStats(agent.node, nodeStats), encrypted })],
      ['tags', section(tags)],
      ['event_handlers', section({})],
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

function serfStats(node: HearsayNode, { health, clocks, queues, coordinateResets }: NodeStats): Record<string, number> {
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

function section(values: Readonly<Record<string, string | number | boolean>>): StatsSection {
  return new Map(Object.entries(values).map(([name, value]) => [name, String(value)]))
}
