import { waitUntil } from '../../support/wait-until.ts'
import { PUSH_PULL_REFUSED } from '../memberlist-log.ts'
import type { Party } from '../party.ts'
import type { SerfParty } from '../serf-party.ts'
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
    const { serfs, hearsays } = stage.cluster
    const victims = [hearsays[1], serfs[1]] as [Party, Party]
    if (stage.size === 'small') return crash(stage, victims)
    for (const victim of victims) await crash(stage, [victim])
    await forceLeave(stage, victims[0])
  },
}

async function crash(stage: Stage, victims: readonly Party[]): Promise<void> {
  const { cluster } = stage
  const survivors = cluster.others(...victims)
  const since = performance.now()
  await Promise.all(victims.map((victim) => victim.kill()))
  const kinds = (['serf', 'hearsay'] as const).map(async (kind) => {
    const observers = survivors.filter((party) => party.kind === kind)
    const ms = await cluster.untilSeen(
      'the killed agents are marked failed',
      observers,
      victims,
      (view) => view?.status === 'failed',
    )
    stage.figure(`${victims.map((victim) => victim.kind).join(' and ')} killed, ${kind} agents detect the failure`, ms, 'ms')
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

function reportedFailed({ journal }: Party, victims: readonly Party[], since: number): boolean {
  const failed = journal.accused('failed', since)
  return victims.every((victim) => failed.includes(victim.name))
}

/** Force-leaves a killed hearsay agent, which must still be able to rejoin. */
async function forceLeave(stage: Stage, victim: Party): Promise<void> {
  const { cluster } = stage
  const survivors = cluster.others(victim)
  await victim.kill()
  await cluster.untilSeen('the killed agent is marked failed', survivors, [victim], (view) => view?.status === 'failed')
  await (cluster.serfs[0] as SerfParty).agent.ipc.forceLeave(victim.name)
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
async function restart(stage: Stage, dead: readonly Party[]): Promise<void> {
  const { cluster } = stage
  for (const party of dead) {
    const seed = cluster.others(...dead).find((other) => other.kind !== party.kind) as Party
    await party.start(seed.address)
  }
  stage.figure(
    `${dead.map((party) => party.kind).join(' and ')} restarted, views converge`,
    await cluster.untilConverged(),
    'ms',
  )
}
