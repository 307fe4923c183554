/** Containers without volumes, members without data directories, and scripts. */
import assert from 'node:assert/strict'
import { MINUTE, SECOND } from '../../simulation/whole-node/plan.ts'
import { KEYS } from './counters.ts'
import { type Machine, type MachineOptions, SERVICE, type Worker } from './site.ts'
import { type Scenario, type Trial, VERDICT_MS, WAIT_MS } from './trial.ts'
import { recover } from './two-machines.ts'

const SCRIPT: MachineOptions = { disk: null, workers: 1, map: { weight: 0 } }

/** Deletes containers: their addresses go silent, and DNS no longer lists them. */
function remove(trial: Trial, ...containers: readonly Machine[]): void {
  trial.cutPower(...containers)
  for (const container of containers) container.hostNames = []
}

/** Asserts that some machines serve again, that the keys which they lack are reported, and that none is old. */
async function servesAfterLoss(trial: Trial, machines: readonly Machine[], withinMs: number): Promise<number> {
  await trial.ready(machines, withinMs)
  const { old, absent } = await trial.acceptLoss(machines[0] as Machine)
  assert.equal(old, 0, `${old} keys are old`)
  assert.equal(trial.losses > 0, absent > 0, `${absent} keys are absent, and ${trial.losses} losses were reported`)
  await trial.serves(machines)
  return absent
}

const scenarios: Record<string, Scenario> = {
  async 'a script comes and goes'(trial) {
    const [a, b] = await trial.servers(['a', 'b'])
    await trial.undisturbed([a, b], WAIT_MS.exit, async () => {
      for (const end of ['power', 'stop', 'kill']) {
        const script = await trial.add(`script-${end}`, SCRIPT)
        await trial.start(script)
        await trial.serves([script], 3 * SECOND)
        await trial.net.advance(10 * SECOND)
        assert.deepEqual(trial.votersOf(a), ['a', 'b'])
        if (end === 'stop') await trial.stop(script.workers)
        else if (end === 'kill') trial.kill(script.workers)
        else trial.cutPower(script)
        if (end === 'power') await trial.net.advance(VERDICT_MS)
      }
      await trial.net.advance(2 * SECOND)
      trial.kill(a.workers)
      await trial.net.advance(10 * SECOND)
    })
  },

  // Every member that has the map open must confirm a change of owners, so the change waits for the script's verdict.
  async 'a script loses its power just before a server is killed'(trial) {
    const [a, b] = await trial.servers(['a', 'b'])
    const script = await trial.add('script', SCRIPT)
    await trial.start(script)
    await trial.serves([script])
    await trial.undisturbed([b], WAIT_MS.silence, async () => {
      trial.cutPower(script)
      await trial.net.advance(2 * SECOND)
      trial.kill(a.workers)
      await trial.net.advance(10 * SECOND)
    })
  },

  async 'scripts give the side without the tie-breaker no quorum'(trial) {
    const [a, b] = await trial.servers(['a', 'b'])
    const scripts = [await trial.add('script-1', SCRIPT), await trial.add('script-2', SCRIPT)]
    await trial.start(...scripts)
    await trial.net.advance(10 * SECOND)
    await trial.undisturbed([a], WAIT_MS.silence, async () => {
      trial.isolate(a)
      await trial.net.advance(MINUTE)
    })
    await trial.refuses([b, ...scripts])
    await recover(trial)
  },

  async 'a script founds no cluster'(trial) {
    const [a, b] = await trial.servers(['a', 'b'])
    await trial.stop([...a.workers, ...b.workers])
    const script = await trial.add('script', SCRIPT)
    await trial.start(script)
    await trial.net.advance(MINUTE)
    assert.equal((await trial.tryKeys(script.workers[0] as Worker)).length, 2 * KEYS.length)
    assert.deepEqual(trial.votersOf(script), [])
    await recover(trial)
  },
}

for (const [names, victimNames] of [
  ['ab', 'a'],
  ['ab', 'b'],
  ['abc', 'ab'],
  ['abc', 'bc'],
  ['abc', 'abc'],
] as const) {
  for (const ending of victimNames === names ? ['restart'] : ['exit', 'restart', 'reboot']) {
    scenarios[`without disks: of ${names}, ${victimNames} ${ending}`] = async (trial) => {
      const machines = await trial.servers(names.split(''), () => ({ disk: null }))
      const victims = machines.filter(({ name }) => victimNames.includes(name))
      await trial.stopLoad()
      if (ending === 'reboot') {
        trial.cutPower(...victims)
        await trial.net.advance(20 * SECOND)
      } else trial.kill(victims.flatMap(({ workers }) => workers))
      if (ending !== 'exit') await trial.start(...victims)
      const running = machines.filter(({ workers }) => workers.length > 0)
      await trial.net.advance(2 * SECOND)
      if (victimNames === names) {
        await trial.ready(running)
        assert.deepEqual(await trial.acceptLoss(machines[0] as Machine), { old: 0, absent: KEYS.length })
        return trial.serves(running)
      }
      const absent = await servesAfterLoss(trial, running, 20 * SECOND)
      if (victims.length === 1 && ending !== 'reboot') assert.equal(absent, 0, 'keys with a backup were lost')
    }
  }
}

for (const hasDataDir of [true, false]) {
  const title = `containers ${hasDataDir ? 'with' : 'without'} dataDir`
  const launch = async (trial: Trial, count: number): Promise<Machine[]> => {
    for (let i = 0; i < count; i++) await trial.addContainer(hasDataDir)
    await trial.launch(trial.machines)
    return [...trial.machines]
  }
  const scaleUp = async (trial: Trial): Promise<Machine> => {
    const container = await trial.addContainer(hasDataDir)
    await trial.start(container)
    await trial.ready([container])
    return container
  }
  const scaleDown = async (trial: Trial, ...containers: readonly Machine[]): Promise<void> => {
    await trial.stop(containers.flatMap(({ workers }) => workers))
    remove(trial, ...containers)
  }

  for (const count of [1, 2, 3]) {
    scenarios[`${title}: ${count} are updated twice`] = async (trial) => {
      let containers = await launch(trial, count)
      await trial.undisturbed(trial.machines, WAIT_MS.exit, async () => {
        for (const old of containers.splice(0)) {
          containers.push(await scaleUp(trial))
          await scaleDown(trial, old)
        }
        const old = containers
        containers = []
        for (const _ of old) containers.push(await scaleUp(trial))
        await scaleDown(trial, ...old)
      })
      assert.equal(trial.losses, 0, 'a loss was reported')
    }
  }

  scenarios[`${title}: scaled from 1 to 7, and back to 1`] = async (trial) => {
    const containers = await launch(trial, 1)
    await trial.undisturbed(trial.machines, WAIT_MS.exit, async () => {
      for (let i = 0; i < 6; i++) containers.push(await trial.addContainer(hasDataDir))
      await trial.start(...containers)
      await trial.ready(containers)
      await trial.net.advance(5 * SECOND)
      await scaleDown(trial, ...containers.slice(0, 4))
      await scaleDown(trial, ...containers.slice(4, 6))
    })
    assert.equal(trial.losses, 0, 'a loss was reported')
  }

  for (const count of [2, 3]) {
    scenarios[`${title}: each of ${count} is killed for memory`] = async (trial) => {
      const containers = await launch(trial, count)
      await trial.undisturbed(trial.machines, WAIT_MS.exit, async () => {
        for (const [i, victim] of containers.entries()) {
          trial.kill(victim.workers)
          await trial.net.advance(SECOND)
          remove(trial, victim)
          await scaleUp(trial)
          await trial.net.advance(i * SECOND + 5 * SECOND)
        }
      })
      assert.equal(trial.losses, 0, 'a loss was reported')
    }
  }

  for (const [count, from, to] of [
    [2, 0, 1],
    [2, 1, 2],
    [3, 0, 1],
    [3, 0, 2],
    [5, 0, 2],
  ] as const) {
    const victimsName = `${to - from} of ${count}, from the ${from === 0 ? 'oldest' : 'youngest'},`
    scenarios[`${title}: ${victimsName} vanish with their host`] = async (trial) => {
      const rest = await launch(trial, count)
      const victims = rest.splice(from, to - from)
      await trial.stopLoad()
      remove(trial, ...victims)
      await trial.net.advance(90 * SECOND)
      for (const _ of victims) rest.push(await trial.addContainer(hasDataDir))
      await trial.start(...rest)
      await trial.ready(rest)
      const absent = await servesAfterLoss(trial, rest, 0)
      // Without a data directory, each worker is a machine, so the older of two containers has most of the voters.
      const hadMajority = !hasDataDir && trial.size > 1 && count === 2 && from === 0
      if (victims.length === 1 && !hadMajority) assert.equal(absent, 0, 'keys with a backup were lost')
    }
  }

  scenarios[`${title}: DNS lists a new one only after another has gone silent`] = async (trial) => {
    const [victim] = (await launch(trial, 3)) as [Machine]
    const late = await trial.addContainer(hasDataDir)
    late.hostNames = []
    await trial.start(late)
    await trial.serves([late])
    trial.cutPower(victim)
    await trial.net.advance(VERDICT_MS)
    late.hostNames = [SERVICE]
    await trial.undisturbed([late], WAIT_MS.exit, () => trial.net.advance(90 * SECOND))
  }

  scenarios[`${title}: the older of two is cut off, and then vanishes`] = async (trial) => {
    const [first, second] = (await launch(trial, 2)) as [Machine, Machine]
    trial.isolate(first)
    await trial.net.advance(2 * MINUTE)
    if (hasDataDir || trial.size === 1) await trial.waitsReady([first, second])
    else await trial.refuses([second])
    await trial.stopLoad()
    remove(trial, first)
    await trial.net.advance(90 * SECOND)
    const absent = await servesAfterLoss(trial, [second, await scaleUp(trial)], 0)
    if (hasDataDir || trial.size === 1) assert.equal(absent, 0, 'keys with a current copy were lost')
  }

  scenarios[`${title}: the older of two is cut off and delisted, but keeps running`] = async (trial) => {
    const [first, second] = (await launch(trial, 2)) as [Machine, Machine]
    trial.isolate(first)
    first.hostNames = []
    await trial.net.advance(2 * MINUTE)
    await trial.stopLoad()
    const next = await trial.addContainer(hasDataDir)
    trial.isolate(first)
    await trial.start(next)
    await servesAfterLoss(trial, [second, next], 20 * SECOND)
    if (hasDataDir || trial.size === 1) await trial.waitsReady([first])
  }
}

/** The scenarios, by name. */
export const WITHOUT_DISKS: Readonly<Record<string, Scenario>> = scenarios
