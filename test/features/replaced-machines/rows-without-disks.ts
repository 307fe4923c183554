/** The situations of containers without volumes, and of processes without a data directory. */
import type { AppProcess } from '../../simulation/platforms/app-process.ts'
import { MINUTE, SECOND } from '../../simulation/whole-node/plan.ts'
import { keysOn } from './copies.ts'
import { hostsOf } from './faults.ts'
import { type Row, setupsOf, type Variant } from './row.ts'
import { describeProcess, type Trial } from './trial.ts'
import { KEYS } from './workload.ts'

/** After this time, a lease has ended, and the members have declared a silent one failed. */
export const VERDICT_MS: number = 10 * SECOND
/** The longest time that a platform takes to replace a machine: a Kubernetes eviction. */
const REPLACEMENT_MS = 7 * MINUTE
/** The silence after which a machine is given up, with some time to agree on that. */
export const GIVEN_UP_MS: number = MINUTE + 15 * SECOND

/** One variant for each platform with several hosts. */
export const ON_EACH_CLUSTER: readonly Variant[] = [
  ['Deployment', 'container'],
  ['Swarm', 'none'],
  ['autoscaling group', 'none', { replacesUnready: true }],
]
/** Which of two machines a fault hits. */
export const AGES = ['older', 'younger'] as const

/** Returns one of two replicas, and then the other. */
export async function launchPair(trial: Trial, age: (typeof AGES)[number]): Promise<[AppProcess, AppProcess]> {
  const pair = await trial.launch()
  trial.mustKeep(KEYS)
  return (age === 'older' ? pair : pair.toReversed()) as [AppProcess, AppProcess]
}

/** Turns the hosts of some processes off for good. */
export function vanish(trial: Trial, victims: readonly AppProcess[]): void {
  for (const host of hostsOf(victims)) trial.datacenter.cutPower(host, 'lost')
}

/** Waits until the platform runs some number of processes again. */
export async function awaitReplacements(trial: Trial, count: number): Promise<void> {
  await trial.until(() => trial.processes.length >= count, REPLACEMENT_MS)
}

const twoMachines = AGES.flatMap((age): Row[] => [
  ...(['resumes', 'is killed'] as const).map((ending) => ({
    situation: `two machines: the ${age} hangs, and ${ending}`,
    setups: setupsOf(2, ['Deployment', 'none'], ['Compose', 'container']),
    async script(trial: Trial) {
      const [victim, other] = await launchPair(trial, age)
      victim.hang()
      await trial.pass(VERDICT_MS)
      await trial.waits([other], () => trial.pass(5 * SECOND))
      if (ending === 'resumes') victim.resume()
      else victim.kill()
      await trial.serves([other], VERDICT_MS)
    },
  })),
  {
    situation: `two machines: the ${age} vanishes`,
    setups: setupsOf(2, ...ON_EACH_CLUSTER),
    async script(trial) {
      const [victim, other] = await launchPair(trial, age)
      vanish(trial, [victim])
      await trial.pass(VERDICT_MS)
      await trial.waits([other], async () => {
        await trial.pass(30 * SECOND)
        trial.expect(other.probe('/readyz') === true, 'the only copy fails /readyz')
        await awaitReplacements(trial, 2)
      })
      await trial.serves([other], 30 * SECOND)
    },
  },
])

const others: Row[] = [
  {
    situation: 'two machines: the link fails',
    setups: setupsOf(2, ...ON_EACH_CLUSTER),
    async script(trial) {
      const pair = await launchPair(trial, 'older')
      const heal = trial.datacenter.partition(hostsOf([pair[0]]), true)
      await trial.pass(VERDICT_MS)
      await trial.waits(pair, () => trial.pass(2 * MINUTE))
      heal()
      await trial.serves(pair, VERDICT_MS)
    },
  },
  ...(['works', 'fails'] as const).flatMap((dns): Row[] => [
    {
      situation: `a minority vanishes, and DNS ${dns}`,
      setups: setupsOf(3, ...ON_EACH_CLUSTER),
      async script(trial) {
        const [victim, ...rest] = await trial.launch()
        trial.mustKeep(KEYS)
        vanish(trial, [victim as AppProcess])
        const restoreDns = dns === 'fails' ? trial.datacenter.failDns() : () => {}
        const startedAt = trial.now
        await trial.pass(2 * MINUTE)
        const calls = trial.workload.calls.filter(({ process, start }) => start > startedAt && rest.includes(process))
        const failed = calls.filter(({ error }) => error !== undefined)
        trial.expect(failed.length === 0, `${failed.length} of ${calls.length} calls have failed on the majority`)
        restoreDns()
      },
    },
    {
      situation: `a minority vanishes with both copies of some keys, and DNS ${dns}`,
      setups: setupsOf(5, ['Deployment', 'none'], ['Swarm', 'container']),
      async script(trial) {
        const all = await trial.launch()
        const rest = all.slice(2)
        trial.mustKeep(keysOn(rest))
        vanish(trial, all.slice(0, 2))
        const restoreDns = dns === 'fails' ? trial.datacenter.failDns() : () => {}
        await trial.pass(50 * SECOND)
        trial.expect(!rest.some(({ lossReports }) => lossReports.length > 0), 'keys are given up within 50 s')
        await trial.serves(rest, GIVEN_UP_MS - 50 * SECOND)
        restoreDns()
      },
    },
  ]),
  {
    situation: 'a minority with both copies of some keys is cut off for 40 s',
    setups: setupsOf(5, ['Deployment', 'container']),
    async script(trial) {
      const all = await trial.launch()
      trial.mustKeep(KEYS)
      const heal = trial.datacenter.partition(hostsOf(all.slice(0, 2)), false)
      await trial.pass(40 * SECOND)
      heal()
    },
  },
  ...[0, 2].map(
    (rank): Row => ({
      situation: `a majority is killed, and the ${rank === 0 ? 'oldest' : 'youngest'} sees the exits`,
      setups: setupsOf(3, ['Deployment', 'emptyDir'], ['Swarm', 'none'], ['Compose', 'container']),
      async script(trial) {
        const all = await trial.launch()
        const survivor = all[rank] as AppProcess
        trial.mustKeep(keysOn([survivor]))
        for (const victim of all) if (victim !== survivor) victim.kill()
        await trial.serves([survivor], 3 * SECOND)
      },
    }),
  ),
  {
    situation: 'a majority vanishes with one host or zone',
    setups: [
      ...setupsOf(3, ['Deployment', 'none', { hosts: 2 }], ['Swarm', 'container', { hosts: 2 }]),
      ...setupsOf(3, ['StatefulSet', 'none', { hosts: 2, deletesLostNodes: true }], ['autoscaling group', 'none']),
    ],
    async script(trial) {
      const all = await trial.launch()
      const isAlone = (one: AppProcess): boolean =>
        hostsOf(all.filter((other) => other !== one)).length < hostsOf(all).length
      const survivor = all.findLast(isAlone) as AppProcess
      vanish(
        trial,
        all.filter((process) => process !== survivor),
      )
      await trial.pass(VERDICT_MS)
      await trial.waits([survivor], () => awaitReplacements(trial, 3))
      await trial.serves([survivor], GIVEN_UP_MS)
    },
  },
  ...(['an autoscaler', 'a deploy'] as const).map(
    (cause): Row => ({
      situation: `a majority is blocked for 30 s, while ${cause} adds machines`,
      setups: setupsOf(3, ['Deployment', 'none'], ['Swarm', 'container'], ['Compose', 'none']),
      async script(trial) {
        const victims = (await trial.launch()).slice(0, 2)
        trial.mustKeep(KEYS)
        for (const victim of victims) victim.hang()
        if (cause === 'a deploy') trial.platform.rollOut()
        else trial.platform.scale(6)
        await trial.pass(30 * SECOND)
        for (const victim of victims) victim.resume()
      },
    }),
  ),
  {
    situation: 'all vanish, and stay listed, and the replacements outnumber them',
    setups: setupsOf(2, ['Deployment', 'none'], ['Deployment', 'container']),
    async script(trial) {
      vanish(trial, await trial.launch())
      await trial.pass(MINUTE)
      trial.platform.scale(3)
      await awaitReplacements(trial, 3)
      await trial.serves(trial.processes, GIVEN_UP_MS)
    },
  },
  {
    situation: 'all vanish, and stay listed, and the replacements are as many',
    setups: setupsOf(2, ['Deployment', 'container']),
    async script(trial) {
      vanish(trial, await trial.launch())
      await awaitReplacements(trial, 2)
      await trial.waits(trial.processes, () => trial.pass(2 * MINUTE))
    },
  },
  {
    situation: 'a minority is cut off, and has a DNS that lists only itself',
    setups: setupsOf(3, ['Swarm', 'none'], ['Swarm', 'container']),
    async script(trial) {
      const [victim, ...rest] = (await trial.launch()) as [AppProcess, ...AppProcess[]]
      trial.mustKeep(KEYS)
      const heal = trial.datacenter.partition(hostsOf([victim]), false)
      await trial.pass(VERDICT_MS)
      await trial.waits([victim], () => trial.pass(3 * MINUTE))
      await trial.serves(rest)
      heal()
    },
  },
  {
    situation: 'a minority is cut off, restarts its processes, and has a DNS that lists only itself',
    setups: setupsOf(3, ['Deployment', 'emptyDir'], ['Deployment', 'none']),
    async script(trial) {
      const { platform, datacenter } = trial
      const [victim, ...rest] = (await trial.launch()) as [AppProcess, ...AppProcess[]]
      const lookUp = platform.lookUp.bind(platform)
      platform.lookUp = (asker) => (asker.host.partition === undefined ? lookUp(asker) : [asker.ip])
      trial.mustKeep(KEYS)
      const heal = datacenter.partition(hostsOf([victim]), false)
      await trial.pass(20 * SECOND)
      victim.kill()
      await trial.until(() => victim.instance.isRunning, MINUTE)
      // A process without a directory cannot tell this from a first start. Its cluster must lose when they meet.
      const remembers = victim.disk !== undefined
      await trial.waits(remembers ? [victim.instance.process as AppProcess] : [], () => trial.pass(3 * MINUTE))
      await trial.serves(rest)
      heal()
    },
  },
  {
    situation: 'a network policy keeps two new pods apart',
    setups: setupsOf(2, ['Deployment', 'none'], ['Deployment', 'container']),
    async script(trial) {
      const heal = trial.datacenter.partition(trial.datacenter.hosts.slice(0, 1), true)
      await awaitReplacements(trial, 2)
      trial.stopLoad = trial.workload.start()
      await trial.waits(trial.processes, () => trial.pass(3 * MINUTE))
      for (const process of trial.processes) {
        const saysWhy = process.node.findings().some(({ code }) => code === 'ERR_NO_QUORUM')
        trial.expect(
          saysWhy && process.probe('/readyz') === false,
          `${describeProcess(process)} does not say why it waits`,
        )
      }
      heal()
    },
  },
  {
    situation: 'all processes that knew a missing machine are replaced',
    setups: setupsOf(5, ['Deployment', 'none'], ['Deployment', 'container']),
    async script(trial) {
      const all = await trial.launch()
      const rest = all.slice(2)
      trial.mustKeep(keysOn(rest))
      vanish(trial, all.slice(0, 2))
      for (const process of rest) {
        await trial.pass(VERDICT_MS + 2 * SECOND)
        process.kill()
      }
      await awaitReplacements(trial, 3)
      await trial.serves(trial.processes, GIVEN_UP_MS)
    },
  },
]

/** The rows of the design's first table. */
export const ROWS_WITHOUT_DISKS: readonly Row[] = [...twoMachines, ...others]
