/** The situations of a cluster whose witness is a record. */
import type { AppProcess } from '../../simulation/platforms/app-process.ts'
import type { Setup } from '../../simulation/platforms/index.ts'
import type { Impairment } from '../../simulation/platforms/record-service.ts'
import { MINUTE, SECOND } from '../../simulation/whole-node/plan.ts'
import { hostsOf } from './faults.ts'
import { type Row, setupsOf, type Variant } from './row.ts'
import { hasFinding } from './rows-of-every-cluster.ts'
import {
  AGES,
  awaitReplacements,
  GIVEN_UP_MS,
  launchPair,
  ON_EACH_CLUSTER,
  ROWS_WITHOUT_DISKS,
  VERDICT_MS,
  vanish,
} from './rows-without-disks.ts'
import { describeProcess, type Trial } from './trial.ts'
import { isAnswered, KEYS } from './workload.ts'

/** The survivor serves within 10 s. `Trial.serves()` allows a second more than it is given. */
const FAILOVER_MS = 9 * SECOND
/** If both sides reach the record, one gives its lease up only after the failure detector's verdict. */
const BROKEN_LINK_MS = 15 * SECOND
/** Each of two voters has had its turn at the record by then. */
const NOTICED_MS = 45 * SECOND
const WITH_DISKS: readonly Variant[] = [
  ['StatefulSet', 'disk'],
  ['autoscaling group', 'disk'],
]
const IMPAIRMENTS: Readonly<Record<string, Impairment>> = {
  'is down': { kind: 'down' },
  'is slow': { kind: 'slow', delayMs: 4 * SECOND },
  'loses replies': { kind: 'loses replies' },
}
/** The rows of the first table whose result a record does not change. */
const THE_SAME =
  /^(a minority vanishes|a minority with|a majority is killed|a majority is blocked|a minority is cut off|all processes|all vanish.*outnumber)/

function withRecord(setups: readonly Setup[]): Setup[] {
  return setups.map((setup) => ({ ...setup, hasRecord: true }))
}

function countsRecord({ node }: AppProcess): boolean {
  return node.quorum.status().voters.some(({ isRecord }) => isRecord)
}

/** Asserts that no call and no request fails during an action, and that none takes more than two seconds. */
async function undisturbed(trial: Trial, action: () => Promise<unknown>): Promise<void> {
  const first = trial.workload.requests.length
  await action()
  const requests = trial.workload.requests.slice(first)
  await trial.pass(2 * SECOND)
  const failed = requests.filter((one) => !one.isAnswered || one.end - one.start > 2 * SECOND)
  trial.expect(requests.length > 0 && failed.length === 0, `${failed.length} requests have failed or waited`)
}

const twoMachines = AGES.flatMap((age): Row[] => [
  ...(['resumes', 'is killed'] as const).map((ending) => ({
    situation: `two machines: the ${age} hangs, and ${ending}`,
    setups: setupsOf(2, ['Deployment', 'none'], ['Compose', 'container'], ['StatefulSet', 'disk']),
    async script(trial: Trial) {
      const [victim, other] = await launchPair(trial, age)
      victim.hang()
      await trial.serves([other], FAILOVER_MS)
      await trial.pass(5 * SECOND)
      if (ending === 'resumes') victim.resume()
      else victim.kill()
    },
  })),
  {
    situation: `two machines: the ${age} vanishes`,
    setups: setupsOf(2, ...ON_EACH_CLUSTER, ['autoscaling group', 'disk']),
    async script(trial) {
      const [victim, other] = await launchPair(trial, age)
      vanish(trial, [victim])
      await trial.serves([other], FAILOVER_MS)
    },
  },
  {
    situation: `two machines: the ${age} cannot reach the record, and the other is killed`,
    setups: setupsOf(2, ['Deployment', 'none'], ['StatefulSet', 'disk']),
    async script(trial) {
      const [survivor, victim] = await launchPair(trial, age)
      const unblock = trial.datacenter.database.impair({ kind: 'blocked', hosts: hostsOf([survivor]) })
      await undisturbed(trial, () => trial.pass(NOTICED_MS))
      victim.kill()
      await trial.serves([survivor], 2 * SECOND)
      unblock()
    },
  },
])

const others: Row[] = [
  {
    situation: 'two machines: the link fails',
    setups: setupsOf(2, ...ON_EACH_CLUSTER, ...WITH_DISKS),
    async script(trial) {
      const [older, younger] = await launchPair(trial, 'older')
      const heal = trial.datacenter.partition(hostsOf([older]), true)
      await trial.serves([older], BROKEN_LINK_MS)
      await trial.waits([younger], () => trial.pass(2 * MINUTE))
      heal()
    },
  },
  {
    situation: 'two machines: the older is cut off from the other and from the record',
    setups: setupsOf(2, ['Deployment', 'none'], ['StatefulSet', 'disk']),
    async script(trial) {
      const [older, younger] = await launchPair(trial, 'older')
      const heal = trial.datacenter.partition(hostsOf([older]), false)
      await trial.serves([younger], FAILOVER_MS)
      await trial.waits([older], () => trial.pass(MINUTE))
      heal()
    },
  },
  {
    situation: 'a majority vanishes with one host or zone',
    setups: [3, 5].flatMap((replicas) =>
      setupsOf(
        replicas,
        ['Deployment', 'none', { hosts: 2 }],
        ['Swarm', 'container', { hosts: 2 }],
        ['StatefulSet', 'disk', { hosts: 2 }],
      ),
    ),
    async script(trial) {
      const byHost = Map.groupBy(await trial.launch(), ({ instance }) => instance.host)
      const [majority, rest] = [...byHost.values()].sort((a, b) => b.length - a.length) as [AppProcess[], AppProcess[]]
      const [host] = hostsOf(majority)
      trial.mustKeep(KEYS)
      trial.expect(majority.length > rest.length, 'no host has a majority')
      if (host !== undefined) trial.datacenter.cutPower(host, 'off')
      await trial.serves(rest, FAILOVER_MS)
      if (host !== undefined) trial.datacenter.restorePower(host)
    },
  },
  {
    situation: 'a minority in its own zone is cut off, and both sides reach the record',
    setups: setupsOf(3, ['Deployment', 'none', { hosts: 2 }], ['StatefulSet', 'disk', { hosts: 2 }]),
    async script(trial) {
      const byHost = Map.groupBy(await trial.launch(), ({ instance }) => instance.host)
      const [majority, rest] = [...byHost.values()].sort((a, b) => b.length - a.length) as [AppProcess[], AppProcess[]]
      trial.mustKeep(KEYS)
      const heal = trial.datacenter.partition(hostsOf(rest), true)
      await trial.serves(majority, BROKEN_LINK_MS)
      await trial.waits(rest, () => trial.pass(2 * MINUTE))
      heal()
    },
  },
  {
    situation: 'a minority is cut off, restarts with nothing stored, lists only itself, and reaches the record',
    setups: setupsOf(3, ['Deployment', 'none']),
    async script(trial) {
      const { platform, datacenter } = trial
      const [victim, ...rest] = (await trial.launch()) as [AppProcess, ...AppProcess[]]
      const lookUp = platform.lookUp.bind(platform)
      platform.lookUp = (asker) => (asker.host.partition === undefined ? lookUp(asker) : [asker.ip])
      trial.mustKeep(KEYS)
      const heal = datacenter.partition(hostsOf([victim]), true)
      await trial.pass(20 * SECOND)
      victim.kill()
      await trial.until(() => victim.instance.isRunning, MINUTE)
      const restarted = victim.instance.process as AppProcess
      await trial.waits([restarted], () => trial.pass(3 * MINUTE))
      trial.expect(describeProcess(restarted).includes('have served'), `${describeProcess(restarted)} does not say why`)
      await trial.serves(rest)
      heal()
    },
  },
  {
    situation: 'the side without a quorum regrows behind a broken link',
    setups: setupsOf(2, ['Deployment', 'none', { hosts: 2 }]),
    async script(trial) {
      const [older, younger] = await launchPair(trial, 'older')
      const heal = trial.datacenter.partition(hostsOf([younger]), true)
      await trial.pass(VERDICT_MS)
      trial.platform.scale(6)
      await awaitReplacements(trial, 6)
      const side = trial.processes.filter(({ instance }) => instance.host === younger.instance.host)
      trial.expect(side.length >= 2, 'the side has not regrown')
      await trial.waits(side, () => trial.pass(3 * MINUTE))
      await trial.serves([older])
      heal()
    },
  },
  {
    situation: 'all vanish, and stay listed, and the replacements are as many',
    setups: setupsOf(2, ['Deployment', 'none'], ['Deployment', 'container']),
    async script(trial) {
      vanish(trial, await trial.launch())
      await awaitReplacements(trial, 2)
      await trial.waits(trial.processes, () => trial.pass(55 * SECOND))
      await trial.serves(trial.processes, GIVEN_UP_MS - 55 * SECOND)
      trial.expect(await trial.until(() => trial.processes.every(countsRecord), VERDICT_MS), 'the record does not vote')
    },
  },
  {
    situation: 'a network policy keeps two new pods apart',
    setups: setupsOf(2, ['Deployment', 'none'], ['Deployment', 'container']),
    async script(trial) {
      const heal = trial.datacenter.partition(trial.datacenter.hosts.slice(0, 1), true)
      await awaitReplacements(trial, 2)
      trial.stopLoad = trial.workload.start()
      await trial.pass(3 * MINUTE)
      const serving = new Set(trial.workload.calls.filter(isAnswered).map(({ process }) => process))
      trial.expect(serving.size <= 1, 'both pods have served')
      heal()
    },
  },
  ...Object.entries(IMPAIRMENTS).map(
    ([what, impairment]): Row => ({
      situation: `the record ${what}`,
      setups: setupsOf(2, ['Deployment', 'none'], ['StatefulSet', 'disk']),
      async script(trial) {
        const pair = await launchPair(trial, 'older')
        const isReported = (): boolean => pair.some((one) => hasFinding(one, 'ERR_NO_WITNESS'))
        const repair = trial.datacenter.database.impair(impairment)
        await undisturbed(trial, async () => {
          trial.expect(await trial.until(isReported, 3 * MINUTE), 'no member reports it')
          await trial.pass(2 * MINUTE)
          repair()
          await trial.pass(15 * SECOND)
        })
        trial.expect(!isReported() && pair.every(countsRecord), 'the record does not vote again')
      },
    }),
  ),
  {
    situation: 'a machine vanishes, and the record loses replies',
    setups: setupsOf(2, ['Deployment', 'none'], ['autoscaling group', 'disk']),
    async script(trial) {
      const [older, younger] = await launchPair(trial, 'older')
      const repair = trial.datacenter.database.impair({ kind: 'loses replies' })
      vanish(trial, [older])
      await trial.serves([younger], 40 * SECOND)
      repair()
    },
  },
  {
    situation: 'all lose their power, and DNS drops them',
    setups: setupsOf(2, ['Swarm', 'none']),
    async script(trial) {
      vanish(trial, await trial.launch())
      await awaitReplacements(trial, 2)
      await trial.serves(trial.processes, 20 * SECOND)
    },
  },
  {
    situation: 'the record is down, and the machine that does not break ties vanishes',
    setups: setupsOf(2, ['autoscaling group', 'disk']),
    async script(trial) {
      const [older, younger] = await launchPair(trial, 'older')
      trial.datacenter.database.impair({ kind: 'down' })
      await trial.pass(12 * SECOND)
      vanish(trial, [younger])
      await trial.serves([older], FAILOVER_MS)
    },
  },
  {
    situation: 'the record is down while the cluster starts, and during a deploy',
    setups: setupsOf(2, ['Deployment', 'none']),
    async script(trial) {
      trial.datacenter.database.impair({ kind: 'blocked', hosts: trial.datacenter.hosts })
      await launchPair(trial, 'older')
      trial.platform.rollOut()
      await undisturbed(trial, () => trial.until(() => trial.isReady, 5 * MINUTE))
    },
  },
  {
    situation: 'the record is rolled back, and a machine vanishes',
    setups: setupsOf(2, ['Deployment', 'none'], ['autoscaling group', 'disk']),
    async script(trial) {
      await trial.launch()
      await trial.pass(MINUTE)
      const before = trial.now
      trial.platform.rollOut()
      await trial.until(() => trial.isReady, 15 * MINUTE)
      await trial.pass(MINUTE)
      const [victim, other] = trial.processes as [AppProcess, AppProcess]
      trial.mustKeep(KEYS)
      trial.datacenter.database.rollBack(trial.now - before)
      vanish(trial, [victim])
      await trial.serves([other], FAILOVER_MS)
    },
  },
  {
    situation: 'one deploy drops the record, and the next adds it',
    setups: setupsOf(2, ['Deployment', 'none'], ['Swarm', 'container'], ['StatefulSet', 'disk']),
    async script(trial) {
      await launchPair(trial, 'older')
      for (const usesRecord of [false, true]) {
        trial.datacenter.usesRecord = usesRecord
        trial.platform.rollOut()
        await undisturbed(trial, () => trial.until(() => trial.isReady, 5 * MINUTE))
        await trial.pass(VERDICT_MS)
        for (const process of trial.processes) {
          const isRight = countsRecord(process) === usesRecord && process.node.findings().length === 0
          trial.expect(isRight, `${describeProcess(process)} has the wrong voters or a finding`)
        }
        await trial.pass(MINUTE)
      }
      const [victim, other] = trial.processes as [AppProcess, AppProcess]
      victim.hang()
      await trial.serves([other], FAILOVER_MS)
      victim.resume()
    },
  },
  {
    situation: 'a healthy cluster leaves the record alone',
    setups: [1, 2, 4, 9].flatMap((replicas) => setupsOf(replicas, ['Deployment', 'none'])),
    async script(trial) {
      const { requests } = trial.datacenter.database
      await trial.launch()
      await trial.pass(MINUTE)
      const first = requests.length
      await trial.pass(3 * MINUTE)
      const gaps = requests.slice(first).map((at, i) => at - (requests[first + i - 1] ?? 0))
      const areEven = gaps.every((ms) => Math.abs(ms - 10 * SECOND) < 100)
      trial.expect(gaps.length >= 17 && areEven, `the times between the requests are ${gaps.map(Math.round).join()} ms`)
    },
  },
]

/** The rows of the design's column "With a record", and those of the record's own faults. */
export const ROWS_WITH_A_RECORD: readonly Row[] = [
  ...twoMachines,
  ...others,
  ...ROWS_WITHOUT_DISKS.filter(({ situation }) => THE_SAME.test(situation)),
].map((row) => ({ ...row, setups: withRecord(row.setups) }))
