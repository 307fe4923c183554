/** One machine, two machines, and two with a witness. `a` is the older machine, so it breaks ties. */
import assert from 'node:assert/strict'
import type { ShardedMap } from '../../../packages/hearsay/src/plugins.ts'
import { MINUTE, SECOND } from '../../simulation/whole-node/plan.ts'
import type { Machine, Worker } from './site.ts'
import { type Scenario, type Trial, VERDICT_MS, WAIT_MS } from './trial.ts'

const HOUR = 60 * MINUTE
const BOTH_REMEDIES = /hearsay take-over.*node\.quorum\.takeOver\(\).*hearsay witness/

type Mishap = (trial: Trial, victim: Machine) => Promise<void>

/** Replaces the workers one by one, as PM2 does: it starts a successor first. */
async function deploy(trial: Trial, machine: Machine): Promise<void> {
  for (const old of [...machine.workers]) {
    await trial.startWorker(machine)
    await trial.ready([machine])
    await trial.stop([old])
  }
}

/** The faults of either machine that must not disturb the other. The victim is running again afterward. */
const MISHAPS: Readonly<Record<string, Mishap>> = {
  'a deploy': deploy,
  async 'a crash loop'(trial, victim) {
    for (const lifeMs of [0, 5, 20, 50, 100, 200, 400, 800, 1500, 3000, 10, 1100]) {
      await trial.net.advance(lifeMs)
      trial.kill(victim.workers)
      await trial.net.advance(300)
      await trial.start(victim)
    }
  },
  async 'kill -9 of all workers'(trial, victim) {
    trial.kill(victim.workers)
    await trial.net.advance(MINUTE)
    await trial.start(victim)
  },
  async 'a full disk'(trial, victim) {
    const free = victim.disk?.fill()
    await trial.net.advance(20 * SECOND)
    trial.kill(victim.workers)
    await trial.net.advance(SECOND)
    await trial.start(victim)
    await trial.net.advance(20 * SECOND)
    free?.()
  },
  async 'a clean reboot'(trial, victim) {
    await trial.shutDown(victim)
    await trial.net.advance(MINUTE)
    await trial.start(victim)
  },
}

/** The ways in which a machine goes silent. */
export const SILENCES: Readonly<Record<string, (trial: Trial, ...victims: Machine[]) => void>> = {
  power: (trial, ...victims) => trial.cutPower(...victims),
  network: (trial, ...victims) => trial.isolate(...victims),
}

/** Ends a silence, and asserts that every machine serves again without a loss. */
export async function recover(trial: Trial): Promise<void> {
  trial.net.heal()
  await trial.start(...trial.machines)
  await trial.serves(trial.machines, MINUTE)
  assert.equal(trial.losses, 0, 'a loss was reported')
}

const scenarios: Record<string, Scenario> = {
  async 'one machine: workers crash, pause and restart'(trial) {
    const [a] = await trial.servers(['a'])
    for (let count = 1; count <= trial.size; count++) {
      trial.kill(a.workers.slice(0, count))
      await trial.serves([a])
      await trial.start(a)
      await trial.serves([a])
    }
    for (const count of new Set([1, trial.size - 1])) {
      const paused = a.workers.slice(0, count)
      for (const { node } of paused) trial.net.block(node, 20 * SECOND)
      await trial.net.advance(VERDICT_MS)
      for (const worker of a.workers.slice(count))
        assert.ok(worker.probes.ready().ok, 'a paused worker blocks the vote')
      await trial.net.advance(20 * SECOND - VERDICT_MS)
      await trial.serves([a])
    }
    await deploy(trial, a)
    await recover(trial)
  },

  async 'one machine: the laptop sleeps'(trial) {
    const [a] = await trial.servers(['a'])
    await trial.stopLoad()
    for (const { node } of a.workers) trial.net.pause(node)
    await trial.net.advance(8 * HOUR)
    for (const { node } of a.workers) trial.net.resume(node)
    await trial.serves([a], 0)
  },

  async 'one machine: the power fails'(trial) {
    const [a] = await trial.servers(['a'])
    for (const offMs of [SECOND, HOUR]) {
      trial.cutPower(a)
      await trial.skip(offMs)
      await trial.start(a)
      await trial.serves([a], 8 * SECOND)
    }
  },

  async 'two machines: say once who breaks ties'(trial) {
    const [a, b] = await trial.servers(['a', 'b'])
    const { voters } = (b.workers[0] as Worker).node.quorum.status()
    const roles = voters.map(({ name, breaksTies, isCritical }) => [name[0], breaksTies, isCritical])
    assert.deepEqual(roles, [
      ['a', true, true],
      ['b', false, false],
    ])
    const printed = [...trial.notices]
    assert.ok(printed.length > 0 && printed.length <= 2 * trial.size, `${printed.length} notices`)
    for (const notice of printed) assert.match(notice, /breaks ties.*hearsay witness/)
    for (const machine of [a, b]) {
      await deploy(trial, machine)
      await MISHAPS['a clean reboot']?.(trial, machine)
      await trial.serves([a, b])
      await trial.net.advance(10 * SECOND)
    }
    assert.deepEqual(trial.notices, printed)
    assert.deepEqual(trial.votersOf(b), ['a', 'b'])
    for (const { node } of [...a.workers, ...b.workers]) assert.deepEqual(node.findings(), [])
  },

  async 'two machines: a loses its power, and returns'(trial) {
    const [a, b] = await trial.servers(['a', 'b'])
    trial.cutPower(a)
    await trial.net.advance(VERDICT_MS)
    await trial.refuses([b], BOTH_REMEDIES)
    assert.ok(trial.warnings.some(({ code, message }) => code === 'ERR_NO_QUORUM' && BOTH_REMEDIES.test(message)))
    await trial.net.advance(2 * MINUTE)
    await trial.skip(48 * HOUR)
    await trial.net.advance(MINUTE)
    await trial.refuses([b], BOTH_REMEDIES)
    await recover(trial)
  },

  async 'two machines: a loses its power, and an operator takes over'(trial) {
    const [a, b] = await trial.servers(['a', 'b'])
    trial.cutPower(a)
    await trial.net.advance(VERDICT_MS)
    const { missing } = await trial.net.settle((b.workers[0] as Worker).node.quorum.takeOver())
    assert.deepEqual(
      missing.map(({ name }) => name[0]),
      ['a'],
    )
    await trial.serves([b], 5 * SECOND)
    trial.isolate(a)
    await trial.start(a)
    await trial.net.advance(MINUTE)
    await trial.refuses([a])
    await recover(trial)
  },

  async 'two machines: a goes on alone and dies, and returns after a take-over'(trial) {
    const [a, b] = await trial.servers(['a', 'b'])
    trial.isolate(a)
    await trial.net.advance(30 * SECOND)
    await trial.serves([a])
    trial.cutPower(a)
    await trial.stopLoad()
    await trial.net.settle((b.workers[0] as Worker).node.quorum.takeOver())
    await trial.ready([b])
    await trial.acceptLoss(b)
    await trial.serves([b])
    trial.net.heal()
    trial.startLoad()
    await trial.start(a)
    await trial.serves([a, b])
  },

  async 'two machines: b sends, but receives nothing'(trial) {
    const [a, b] = await trial.servers(['a', 'b'])
    await trial.undisturbed([a], 25 * SECOND, async () => {
      trial.net.partitionOneWay(a.ports, b.ports)
      await trial.net.advance(30 * SECOND)
    })
    await trial.refuses([b])
    await recover(trial)
  },

  async 'two machines: the one with eight workers has one vote'(trial) {
    const [a, b] = await trial.servers(['a', 'b'], (name) => (name === 'b' ? { workers: 8 } : {}))
    await trial.undisturbed([a], WAIT_MS.silence, async () => {
      trial.isolate(b)
      await trial.net.advance(20 * SECOND)
    })
    await trial.refuses([b])
    await recover(trial)
  },

  async 'two machines with requireQuorum: false: no deletion is undone, however many follow it'(trial) {
    const room = 256
    const [a, b] = await trial.servers(['a', 'b'], () => ({ map: { requireQuorum: false, maxBytes: room * 1024 } }))
    const [mapA, mapB] = [a, b].map(({ workers }) => workers[0]?.map) as [ShardedMap<number>, ShardedMap<number>]
    const keys = ['oldest', 'latest']
    const { net } = trial
    await trial.stopLoad()
    await net.settle(Promise.all(keys.map((key) => mapA.set(key, 1))))
    trial.isolate(b)
    await net.advance(40 * SECOND)
    await net.settle(Promise.all(keys.map((key) => mapB.set(key, 2))))
    await net.advance(5 * SECOND)
    await net.settle(mapA.delete('oldest'))
    for (let i = 0; i < 2 * room * trial.size; i++)
      await net.settle(mapA.set(`k${i}`, 1).then(() => mapA.delete(`k${i}`)))
    await net.settle(mapA.delete('latest'))
    net.heal()
    await net.advance(MINUTE)
    assert.deepEqual(await net.settle(Promise.all(keys.map((key) => mapB.get(key)))), [undefined, undefined])
  },

  async 'two machines: the survivor restarts at once'(trial) {
    const [a, b] = await trial.servers(['a', 'b'])
    trial.cutPower(b)
    await trial.net.advance(45 * SECOND)
    trial.kill(a.workers)
    await trial.start(a)
    await trial.serves([a], 8 * SECOND)
    await recover(trial)
  },
}

for (const victimName of ['a', 'b']) {
  const pair = async (trial: Trial): Promise<[victim: Machine, other: Machine]> => {
    const [a, b] = await trial.servers(['a', 'b'])
    return victimName === 'a' ? [a, b] : [b, a]
  }

  for (const [name, mishap] of Object.entries(MISHAPS)) {
    scenarios[`two machines: ${name} on ${victimName}`] = async (trial) => {
      const [victim, other] = await pair(trial)
      await trial.undisturbed([other], name === 'a full disk' ? WAIT_MS.silence : WAIT_MS.exit, () =>
        mishap(trial, victim),
      )
      await recover(trial)
    }
  }

  scenarios[`two machines: ${victimName} wakes from a pause`] = async (trial) => {
    const [victim, other] = await pair(trial)
    for (const pauseMs of [3 * SECOND, 8 * SECOND, 45 * SECOND]) {
      for (const { node } of victim.workers) trial.net.pause(node)
      for (const worker of victim.workers) worker.takesRequests = false
      await trial.net.advance(pauseMs)
      if (victimName === 'b') await trial.serves([other])
      else if (pauseMs > VERDICT_MS) await trial.refuses([other])
      for (const { node } of victim.workers) trial.net.resume(node)
      for (const worker of victim.workers) worker.takesRequests = true
      await trial.tryKeys(victim.workers[0] as Worker)
      await recover(trial)
      await trial.net.advance(10 * SECOND)
    }
  }
}

for (const [name, silence] of Object.entries(SILENCES)) {
  scenarios[`two machines: b loses its ${name}`] = async (trial) => {
    const [a, b] = await trial.servers(['a', 'b'])
    await trial.undisturbed([a], WAIT_MS.silence, async () => {
      silence(trial, b)
      await trial.net.advance(MINUTE)
    })
    await recover(trial)
  }

  for (const victimName of ['a', 'b', 'witness']) {
    scenarios[`two machines and a witness: ${victimName} loses its ${name}`] = async (trial) => {
      // The witness is the oldest machine, and still must not break ties.
      const machines = await trial.servers(['witness', 'a', 'b'], (machine) =>
        machine === 'witness' ? { isWitness: true, workers: 1 } : {},
      )
      const victim = machines.find((machine) => machine.name === victimName) as Machine
      const others = machines.filter((machine) => machine !== victim)
      assert.deepEqual(trial.votersOf(machines[1]).sort(), ['a', 'b', 'witness'])
      await trial.undisturbed(others, WAIT_MS.silence, async () => {
        silence(trial, victim)
        await trial.net.advance(MINUTE)
      })
      await trial.refuses([victim])
      assert.notEqual(trial.votersOf(others[1] as Machine)[0], 'witness')
      await recover(trial)
    }
  }
}

for (const seconds of [2, 5, 6, 10, 40, 300]) {
  scenarios[`two machines: the link is down for ${seconds} s`] = async (trial) => {
    const [a, b] = await trial.servers(['a', 'b'])
    await trial.undisturbed([a], WAIT_MS.silence, async () => {
      trial.isolate(b)
      await trial.net.advance(seconds * SECOND)
      if (seconds * SECOND >= VERDICT_MS) await trial.refuses([b], BOTH_REMEDIES)
      trial.net.heal()
    })
    await recover(trial)
  }
}

/** The scenarios, by name. */
export const TWO_MACHINES: Readonly<Record<string, Scenario>> = scenarios
