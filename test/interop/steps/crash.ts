import { waitUntil } from '../../support/wait-until.ts'
import { PUSH_PULL_REFUSED } from '../memberlist-log.ts'
import type { InteropAgent } from '../interop-agent.ts'
import type { SerfInteropAgent } from '../serf-interop-agent.ts'
import type { Stage, Step } from './step.ts'

/** Kills one agent of each kind. All survivors must mark them failed, and see them alive after a restart. */
export const crashStep: Step = {
  name: 'crashes',
  tolerated: [
    { pattern: /^memberlist: Refuting a (?:suspect|dead) message/, why: 'a restarted agent is still considered dead' },
    { pattern: /^memberlist: Failed fallback ping: /, why: 'a killed agent does not respond' },
    { pattern: PUSH_PULL_REFUSED, why: 'a killed agent refuses connections' },
  ],
  async run(stage) {
    const { serfAgents, hearsayAgents } = stage.cluster
    const victims = [hearsayAgents[1], serfAgents[1]] as [InteropAgent, InteropAgent]
    if (stage.size === 'small') return crash(stage, victims)
    for (const victim of victims) await crash(stage, [victim])
    await forceLeave(stage, victims[0])
  },
}

async function crash(stage: Stage, victims: readonly InteropAgent[]): Promise<void> {
  const { cluster } = stage
  const survivors = cluster.others(...victims)
  const since = performance.now()
  await Promise.all(victims.map((victim) => victim.kill()))
  const kinds = (['serf', 'hearsay'] as const).map(async (kind) => {
    const observers = survivors.filter((agent) => agent.kind === kind)
    const ms = await cluster.untilSeen(
      'the killed agents are marked failed',
      observers,
      victims,
      (view) => view?.status === 'failed',
    )
    stage.figure(
      `${victims.map((victim) => victim.kind).join(' and ')} killed, ${kind} agents detect the failure`,
      ms,
      'ms',
    )
  })
  await Promise.all(kinds)
  for (const survivor of survivors) {
    const hasReported = (): boolean => reportedFailed(survivor, victims, since)
    await waitUntil(`${survivor.name} reports the killed agents as failed`, hasReported) // so that late reports do not affect the leave step
    const falsePositives = survivor.journal
      .accused('failed', since)
      .filter((name) => survivors.some((p) => p.name === name))
    stage.expect(
      falsePositives.length === 0,
      `${survivor.name} marked live members as failed: ${falsePositives.join(', ')}`,
    )
  }
  await restart(stage, victims)
}

function reportedFailed({ journal }: InteropAgent, victims: readonly InteropAgent[], since: number): boolean {
  const failed = journal.accused('failed', since)
  return victims.every((victim) => failed.includes(victim.name))
}

/** Force-leaves a killed hearsay agent, which must still be able to rejoin. */
async function forceLeave(stage: Stage, victim: InteropAgent): Promise<void> {
  const { cluster } = stage
  const survivors = cluster.others(victim)
  await victim.kill()
  await cluster.untilSeen('the killed agent is marked failed', survivors, [victim], (view) => view?.status === 'failed')
  await (cluster.serfAgents[0] as SerfInteropAgent).agent.ipc.forceLeave(victim.name)
  const ms = await cluster.untilSeen(
    'the killed agent is marked left',
    survivors,
    [victim],
    (view) => view?.status === 'left',
  )
  stage.figure('force-leave seen by all agents', ms, 'ms')
  await restart(stage, [victim])
}

/** Restarts killed agents, each joining through a survivor of the other kind. */
async function restart(stage: Stage, dead: readonly InteropAgent[]): Promise<void> {
  const { cluster } = stage
  for (const agent of dead) {
    const seed = cluster.others(...dead).find((other) => other.kind !== agent.kind) as InteropAgent
    await agent.start(seed.address)
  }
  stage.figure(
    `${dead.map((agent) => agent.kind).join(' and ')} restarted, views converge`,
    await cluster.untilConverged(),
    'ms',
  )
}
