/** The situations of machines with disks, and those that hold in every cluster. */
import type { AppProcess } from '../../simulation/platforms/app-process.ts'
import type { AutoscalingGroup } from '../../simulation/platforms/autoscaling-group.ts'
import { ZONES } from '../../simulation/platforms/datacenter.ts'
import type { Instance } from '../../simulation/platforms/instance.ts'
import { SERVICE } from '../../simulation/platforms/platform.ts'
import { MINUTE, SECOND } from '../../simulation/whole-node/plan.ts'
import { keysOn } from './copies.ts'
import { hostsOf } from './faults.ts'
import { type Row, setupsOf, type Variant } from './row.ts'
import { describeProcess, type Trial } from './trial.ts'
import { KEYS } from './workload.ts'

const GROUP: Variant = ['autoscaling group', 'disk']
const VOLUMES: Variant = ['StatefulSet', 'disk']
/** A call that fails at once takes no longer than this. */
const PROMPT_MS = 100

/** Returns whether a process has a finding with a code. */
export function hasFinding({ node }: AppProcess, code: string): boolean {
  return node.findings().some((finding) => finding.code === code)
}

/** Adds a machine that the platform does not manage. */
function addServer({ datacenter }: Trial, name: string): Promise<Instance> {
  return datacenter.createInstance(name, datacenter.addHost(ZONES.at(-1) as string))
}

/** Starts a witness beside two machines, and waits until it votes. Returns a function that starts it again. */
async function addWitness(trial: Trial): Promise<[Instance, () => Promise<unknown>]> {
  const instance = await addServer(trial, 'witness')
  const disk = trial.datacenter.createDisk(false)
  const lookUp = (): readonly string[] | undefined => trial.platform.lookUp(instance)
  const start = (): Promise<unknown> =>
    instance.start({ join: [SERVICE], zone: undefined, disk, isWitness: true, lookUp })
  const votes = (): boolean => trial.processes.every(({ node }) => node.quorum.status().voters.length === 3)
  await start()
  trial.expect(await trial.until(votes, MINUTE), 'the witness does not vote')
  await trial.pass(5 * SECOND)
  return [instance, start]
}

/** Lets machines with disks vanish, and asserts that the rest serves after five minutes, but loses nothing before. */
function vanishing(situation: string, replicas: number, ranks: readonly number[], keepsCopies: boolean): Row {
  return {
    situation: `machines with disks vanish, and DNS drops them: ${situation}`,
    setups: setupsOf(replicas, GROUP),
    async script(trial) {
      const all = await trial.launch()
      const rest = all.filter((_, rank) => !ranks.includes(rank))
      if (keepsCopies) trial.mustKeep(keysOn(rest))
      for (const host of hostsOf(all.filter((one) => !rest.includes(one)))) trial.datacenter.cutPower(host, 'lost')
      await trial.pass(4.8 * MINUTE)
      trial.expect(!rest.some(({ lossReports }) => lossReports.length > 0), 'a disk is given up within five minutes')
      await trial.serves(rest, 45 * SECOND)
    },
  }
}

/** The rows of the design's second table. */
export const ROWS_OF_EVERY_CLUSTER: readonly Row[] = [
  vanishing('the tie-breaker of a pair', 2, [0], false),
  vanishing('the other of a pair', 2, [1], true),
  vanishing('a majority', 3, [0, 1], false),
  vanishing('a minority with both copies of some keys', 5, [0, 1], true),
  {
    situation: 'machines with disks vanish, and DNS drops them: the tie-breaker of a pair with a witness',
    setups: setupsOf(2, GROUP),
    async script(trial) {
      const [victim, other] = (await trial.launch()) as [AppProcess, AppProcess]
      await addWitness(trial)
      trial.mustKeep(KEYS)
      trial.datacenter.cutPower(victim.instance.host, 'lost')
      await trial.serves([other], 10 * SECOND)
    },
  },
  {
    situation: 'pods with volumes are killed',
    setups: [...setupsOf(2, VOLUMES), ...setupsOf(3, VOLUMES)],
    async script(trial) {
      const victims = (await trial.launch()).slice(0, 2)
      trial.mustKeep(KEYS)
      // After six crashes in a row, the kubelet waits for five minutes.
      for (let crashes = 0; crashes < 7; crashes++) {
        for (const { instance } of victims) instance.process?.kill()
        await trial.until(() => victims.every(({ instance }) => instance.isRunning), 6 * MINUTE)
        await trial.pass(crashes * SECOND)
      }
    },
  },
  {
    situation: 'a zone has no power for 20 minutes, and its machines stay listed',
    setups: setupsOf(3, ['StatefulSet', 'disk', { hosts: 2 }]),
    async script(trial) {
      await trial.launch()
      trial.mustKeep(KEYS)
      const restorePower = trial.datacenter.darken(ZONES[0] as string, 'off')
      await trial.pass(2 * MINUTE)
      trial.platform.scale(5)
      await trial.pass(18 * MINUTE)
      restorePower()
    },
  },
  {
    situation: "a machine starts from a copy of a live machine's directory",
    setups: [...setupsOf(1, GROUP), ...setupsOf(3, GROUP)],
    async script(trial) {
      const group = trial.platform as AutoscalingGroup
      const originals = await trial.launch()
      trial.mustKeep(KEYS)
      group.image = originals[0]?.disk?.clone()
      group.scale(originals.length + 1)
      await trial.until(() => trial.processes.length > originals.length, MINUTE)
      const copy = trial.processes.at(-1) as AppProcess
      trial.expect(await trial.until(() => trial.isReady, MINUTE), `${describeProcess(copy)} does not join`)
      const hasSetAside = copy.disk?.list().some((path) => path.includes('/copied-')) === true
      trial.expect(hasSetAside, 'the copied files are not set aside')
      group.image = undefined
      group.scale(originals.length) // which terminates the original
    },
  },
  {
    situation: 'a copy has taken over and served, and then meets the serving group of its original',
    setups: setupsOf(2, GROUP),
    async script(trial) {
      const { datacenter, platform } = trial
      const originals = await trial.launch()
      trial.mustKeep(KEYS)
      const instance = await addServer(trial, 'copy')
      const heal = datacenter.partition([instance.host], true)
      const disk = originals[0]?.disk?.clone()
      const lookUp = (): readonly string[] | undefined => platform.lookUp(instance)
      const copy = await instance.start({ join: [SERVICE], zone: undefined, disk, lookUp })
      datacenter.processes.pop() // it is no part of the site, so it gets no load
      const tryOnCopy = <T>(call: Promise<T> | undefined) => trial.settle(Promise.resolve(call).catch(() => undefined))
      await trial.pass(15 * SECOND)
      await tryOnCopy(copy.node.quorum.takeOver()) // the mistake that this situation is about
      await tryOnCopy(copy.map?.set('written on the copy', 1))
      heal()
      await trial.pass(2 * MINUTE)
      await trial.serves(originals)
      trial.expect((await tryOnCopy(copy.map?.get('written on the copy'))) === 1, 'the copy has yielded')
      for (const process of [copy, ...originals])
        trial.expect(hasFinding(process, 'ERR_FOREIGN_CLUSTER'), `${describeProcess(process)} reports no other cluster`)
      datacenter.cutPower(instance.host, 'lost')
      datacenter.net.cutPower(copy.node)
    },
  },
  {
    situation: 'a member waits for a quorum',
    setups: setupsOf(3, VOLUMES, ['Deployment', 'none']),
    async script(trial) {
      const [waiter] = (await trial.launch()) as [AppProcess]
      trial.mustKeep(KEYS)
      const heal = trial.datacenter.partition(hostsOf([waiter]), true)
      const cutAt = trial.now
      await trial.pass(2 * MINUTE)
      const calls = trial.workload.calls.filter(({ process, start }) => process === waiter && start > cutAt)
      const early = calls.filter(({ error, end }) => error !== undefined && end < cutAt + 25 * SECOND)
      const slow = calls.filter(({ start, end }) => start > cutAt + 40 * SECOND && end - start > PROMPT_MS)
      trial.expect(early.length === 0, `${early.length} calls have failed in the first 25 s`)
      trial.expect(slow.length === 0, `${slow.length} calls have waited after the first 40 s`)
      trial.expect(waiter.probe('/livez') === true, 'the member fails /livez')
      heal()
    },
  },
  {
    situation: 'a witness that has voted is missing',
    setups: setupsOf(2, VOLUMES, ['Deployment', 'container']),
    async script(trial) {
      const members = await trial.launch()
      const [witness, startWitness] = await addWitness(trial)
      const reporters = (): number => members.filter((member) => hasFinding(member, 'ERR_NO_WITNESS')).length
      trial.mustKeep(KEYS)
      trial.datacenter.cutPower(witness.host, 'off')
      for (const waitMs of [MINUTE, 6 * MINUTE]) {
        await trial.pass(waitMs)
        trial.expect(reporters() === members.length, `only ${reporters()} members report the missing witness`)
      }
      trial.datacenter.restorePower(witness.host)
      await startWitness()
      trial.expect(await trial.until(() => reporters() === 0, MINUTE), 'the finding outlasts the return of the witness')
    },
  },
]
