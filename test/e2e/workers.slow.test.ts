import { afterEach, describe, expect, it } from 'vitest'
import { TestProcess } from '../support/child-process.ts'
import { freePorts } from '../support/free-ports.ts'
import { builtScript } from '../support/project.ts'
import { waitUntil } from '../support/wait-until.ts'

interface Status {
  readonly pid: number
  readonly address: string
  readonly reachable: readonly number[]
}

const children: TestProcess[] = []
/** The latest status from each address. */
const statuses = new Map<string, Status>()

function spawn(args: readonly string[], env: Record<string, string> = {}): TestProcess {
  const child = new TestProcess(
    process.execPath,
    [builtScript('test/e2e/workers-process.js'), ...args],
    env,
    (line) => {
      const status = line.startsWith('{') ? (JSON.parse(line) as Status) : undefined
      if (status !== undefined) statuses.set(status.address, status)
    },
  )
  children.push(child)
  return child
}

/** Kills workers by their position in the port range, and expects a whole cluster on the same ports after each kill. */
async function survives(addresses: readonly string[], victims: readonly number[]): Promise<void> {
  const killed = new Set<number>()
  const isWhole = (): boolean => {
    const workers = [...statuses.values()].filter(({ pid }) => !killed.has(pid))
    return workers.length === 3 && workers.every(({ reachable }) => workers.every(({ pid }) => reachable.includes(pid)))
  }
  const seen = (): unknown => children.map(({ output }) => output.slice(-1000))
  await waitUntil('three workers reach each other', isWhole, { seen })
  for (const victim of victims) {
    const { pid } = statuses.get(addresses[victim] as string) as Status
    killed.add(pid)
    process.kill(pid, 'SIGKILL')
    await waitUntil(`worker ${victim} has been replaced`, isWhole, { seen })
  }
  expect([...statuses.keys()].sort()).toEqual(addresses)
}

const reserveAddresses = async (): Promise<string[]> => (await freePorts(3)).map((port) => `127.0.0.1:${port}`)

afterEach(async () => {
  for (const child of children.splice(0)) {
    child.child.removeAllListeners('close')
    await child.kill() // a worker exits with its primary
    child.child.stdout?.destroy()
  }
  statuses.clear()
})

describe('processes with one shared configuration', () => {
  it('form a cluster as node:cluster workers, also after the first or another worker is replaced', async () => {
    const addresses = await reserveAddresses()
    spawn([addresses[0] as string, 'primary'])
    await survives(addresses, [0, 2])
  })

  it('form a cluster as pm2 instances, also after the first is replaced', async () => {
    const addresses = await reserveAddresses()
    const supervise = (instance: string): void => {
      const { child } = spawn([addresses[0] as string], { pm_id: instance })
      child.once('close', () => supervise(instance))
    }
    for (const instance of ['0', '1', '2']) supervise(instance)
    await survives(addresses, [0])
  })
})
