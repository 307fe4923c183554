import type { AppProcess } from '../../simulation/platforms/app-process.ts'
import type { Host } from '../../simulation/platforms/host.ts'
import type { Trial } from './trial.ts'

/** Six steps exceed the time for which a node waits for the record. */
const SLOWNESS_STEP_MS = 700

/** Something that happens to a site. It names its victims by rank, so it means the same for every version of hearsay. */
export interface Fault {
  readonly kind: FaultKind
  /** The time since the first fault of the site. A fault of the record can come before that. */
  readonly atMs: number
  /** Ignored by the kinds that take no time. A record is rolled back by this much. */
  readonly durationMs: number
  /** Positions among the running processes, oldest first. They wrap around. */
  readonly ranks: readonly number[]
  /** The new number of replicas, for `scaling`. It also sets how slow a slow record is. */
  readonly replicas: number
}

/** The kinds of {@link Fault}. A `partition` also cuts hosts off from the control plane, which a `broken link` does not. */
export type FaultKind =
  | 'hang'
  | 'hang and kill'
  | 'kill'
  | 'reboot'
  | 'host loss'
  | 'zone outage'
  | 'zone loss'
  | 'partition'
  | 'broken link'
  | 'DNS outage'
  | 'rollout'
  | 'scaling'
  | 'record outage'
  | 'record slow'
  | 'record unreachable from one side'
  | 'record loses replies'
  | 'record rolled back'

/** Begins a fault. Returns the function that ends it, if it takes time. */
export function begin(trial: Trial, { kind, ranks, replicas, durationMs }: Fault): (() => void) | undefined {
  const { datacenter, platform, processes } = trial
  const victims = [...new Set(ranks.flatMap((rank) => processes[rank % processes.length] ?? []))]
  const hosts = hostsOf(victims)
  switch (kind) {
    case 'hang':
    case 'hang and kill':
      for (const victim of victims) victim.hang()
      return () => victims.forEach((victim) => (kind === 'hang' ? victim.resume() : victim.kill()))
    case 'kill':
      for (const victim of victims) victim.kill()
      return undefined
    case 'reboot':
      for (const host of hosts) datacenter.cutPower(host, 'off')
      return () => hosts.forEach((host) => datacenter.restorePower(host))
    case 'host loss':
      for (const host of hosts) datacenter.cutPower(host, 'lost')
      return undefined
    case 'zone outage':
    case 'zone loss':
      return hosts[0] && datacenter.darken(hosts[0].zone, kind === 'zone loss' ? 'lost' : 'off')
    case 'partition':
    case 'broken link':
      return datacenter.partition(hosts, kind === 'broken link')
    case 'DNS outage':
      return datacenter.failDns()
    case 'rollout':
      platform.rollOut()
      return undefined
    case 'scaling':
      platform.scale(replicas)
      return undefined
    case 'record outage':
      return datacenter.database.impair({ kind: 'down' })
    case 'record slow':
      return datacenter.database.impair({ kind: 'slow', delayMs: replicas * SLOWNESS_STEP_MS })
    case 'record unreachable from one side':
      return datacenter.database.impair({ kind: 'blocked', hosts })
    case 'record loses replies':
      return datacenter.database.impair({ kind: 'loses replies' })
    case 'record rolled back':
      datacenter.database.rollBack(durationMs)
      return undefined
  }
}

/** Plays some faults, and resolves when the last one has ended. */
export async function playFaults(trial: Trial, faults: readonly Fault[]): Promise<void> {
  const startedAt = trial.now - (faults[0]?.atMs ?? 0)
  let open = 0
  for (const fault of faults) {
    await trial.pass(startedAt + fault.atMs - trial.now)
    const end = begin(trial, fault)
    if (end === undefined) continue
    open++
    trial.datacenter.net.setTimeout(() => {
      end()
      open--
    }, fault.durationMs)
  }
  await trial.until(() => open === 0, Infinity)
}

/** Returns the hosts of some processes. */
export function hostsOf(processes: readonly AppProcess[]): Host[] {
  return [...new Set(processes.map(({ instance }) => instance.host))]
}
