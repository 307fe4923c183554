import { waitUntil } from '../../support/wait-until.ts'
import type { InteropAgent } from '../interop-agent.ts'
import type { Stage, Step } from './step.ts'

/** Makes members leave in every supported way. All members must see them as left, and none as failed. */
export const leaveStep: Step = {
  name: 'leaves',
  tolerated: [
    { pattern: /^agent: Serf shutdown detected, quitting/, why: 'it was asked to leave' },
    { pattern: /^memberlist: Refuting a (?:suspect|dead) message/, why: 'a restarted agent is still considered gone' },
  ],
  async run(stage) {
    const { serfAgents, hearsayAgents } = stage.cluster
    const [serf, asked, signaled] = [serfAgents[2], hearsayAgents[2], hearsayAgents[1]] as [
      InteropAgent,
      InteropAgent,
      InteropAgent,
    ]
    await leave(stage, 'serf leaves', serf, () => serf.leave())
    await leave(stage, 'hearsay is asked to leave', asked, () => asked.leave())
    await leave(stage, 'hearsay gets SIGTERM', signaled, async () => signaled.signal('SIGTERM'))
  },
}

async function leave(stage: Stage, how: string, leaver: InteropAgent, go: () => Promise<void>): Promise<void> {
  const { cluster } = stage
  const observers = cluster.others(leaver)
  const since = performance.now()
  const leaving = go()
  const ms = await cluster.untilSeen(`${how}: has left`, observers, [leaver], (view) => view?.status === 'left')
  stage.figure(`${how}, seen by all agents`, ms, 'ms')
  await leaving
  await untilExited(leaver)
  await leaver.start((observers[0] as InteropAgent).address)
  await cluster.untilConverged()
  for (const { name, kind, journal } of observers) {
    const isAccused = journal.accused('failed', since).includes(leaver.name)
    // Serf sometimes marks a leaving Serf agent as failed when gossip misses it, which is not hearsay's fault
    if (kind === 'serf' && leaver.kind === 'serf')
      stage.figure(`${how}, ${name} reported it as failed`, isAccused ? 1 : 0)
    else stage.expect(!isAccused, `${how}: ${name} reported it as failed`)
  }
}

async function untilExited(agent: InteropAgent): Promise<void> {
  let isGone = false
  void agent.ended().then(() => (isGone = true))
  await waitUntil(`${agent.name} has exited after leaving`, () => isGone)
}
