import { setTimeout as sleep } from 'node:timers/promises'
import { waitUntil } from '../../support/wait-until.ts'
import type { InteropAgent } from '../interop-agent.ts'
import type { Step } from './step.ts'

const QUIET_MS = { small: 5000, full: 60_000 }

/** Idles for a while. No Serf agent may suspect a hearsay member, and no hearsay member may suspect any member. */
export const quietStep: Step = {
  name: 'quiet',
  async run({ cluster, size, signal, figure, expect }) {
    const since = performance.now()
    await sleep(QUIET_MS[size], undefined, { signal })
    figure('quiet', (performance.now() - since) / 1000, 's')
    let amongSerf = 0
    for (const { name, kind, journal } of cluster.agents) {
      const suspected = journal.accused('suspected', since)
      const unexpected = suspected.filter(
        (member) => kind === 'hearsay' || cluster.hearsayAgents.some((h) => h.name === member),
      )
      amongSerf += suspected.length - unexpected.length
      expect(unexpected.length === 0, `${name} suspected ${unexpected.join(', ')} while idle`)
    }
    figure('suspicions among Serf agents while idle', amongSerf)
  },
}

/** Shows that the idle check can detect suspicions: a paused hearsay agent must be suspected. */
export const pausedStep: Step = {
  name: 'paused agent',
  tolerated: [
    {
      pattern: /^memberlist: Failed fallback ping: read tcp .* i\/o timeout/,
      why: 'the kernel still accepts connections for a paused process',
    },
  ],
  async run({ cluster, figure, expect }) {
    const paused = cluster.hearsayAgents[0] as InteropAgent
    const since = performance.now()
    paused.signal('SIGSTOP')
    const isSuspected = (): boolean =>
      cluster.serfAgents.some((serf) => serf.journal.accused('suspected', since).includes(paused.name))
    const ms = await waitUntil('a Serf agent suspects the paused hearsay agent', isSuspected)
    figure('hearsay stopped, a Serf agent suspects it', ms, 'ms')
    paused.signal('SIGCONT')
    figure('hearsay resumed, membership converged', await cluster.untilConverged(), 'ms')
    const accusedMembers = paused.journal.accused('failed', since)
    expect(accusedMembers.length === 0, `the paused agent marked others as failed: ${accusedMembers.join(', ')}`)
  },
}
