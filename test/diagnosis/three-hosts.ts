import type { MembersAnswer, StatusAnswer } from '../../packages/agent/src/index.ts'
import { TestProcess } from '../support/child-process.ts'
import { HEARSAY } from '../support/project.ts'
import { type ProgramEnd, runProgram } from '../support/run-program.ts'
import type { TwoSwitches } from '../support/two-switches.ts'
import { waitUntil } from '../support/wait-until.ts'

/** Namespaces that nobody else can reach. */
const KEY = Buffer.alloc(32, 1).toString('base64')
const LIMIT_MS = 120_000

/** Agents web-1, web-2 and web-3, each on a host of its own; the third is alone at its switch. */
export class ThreeHosts {
  readonly #network: TwoSwitches
  readonly #agents: readonly TestProcess[]

  constructor(network: TwoSwitches) {
    this.#network = network
    this.#agents = [0, 1, 2].map((host) => {
      const join = host === 0 ? [] : ['--join', network.addressOf(0)]
      const bind = ['--name', `web-${host + 1}`, '--bind', `${network.addressOf(host)}:7946`]
      const [command = '', ...before] = network.wrapperOf(host)
      const args = [...before, process.execPath, HEARSAY, 'agent', ...bind, ...join, '--partition', 'expected=3']
      return new TestProcess(command, args, { HEARSAY_KEY: KEY })
    })
  }

  /** Waits until a host knows with whom it is: it takes a while to believe what it sees. */
  async untilWith(standing: 'majority' | 'minority', host: number): Promise<void> {
    const isSo = async (): Promise<boolean> => {
      const { code, stdout } = await this.run(host, 'status', '--json')
      return code === 0 && (JSON.parse(stdout) as StatusAnswer).partition?.standing === standing
    }
    await waitUntil(`web-${host + 1} is with the ${standing}`, isSo, { limitMs: LIMIT_MS, everyMs: 1000 })
  }

  /** Waits until a host holds as many members for failed as it should. */
  async until(host: number, failed: number): Promise<void> {
    const isSo = async (): Promise<boolean> => {
      const { code, stdout } = await this.run(host, 'members', '--json')
      if (code !== 0) return false
      const { members } = JSON.parse(stdout) as MembersAnswer
      const dead = members.filter(({ status }) => status === 'failed').length
      return members.length === 3 && dead === failed && members.every(({ status }) => status !== 'suspect')
    }
    const seen = (): string => this.#agents[host]?.output.slice(-500) ?? ''
    await waitUntil(`web-${host + 1} holds ${failed} for dead`, isSo, { limitMs: LIMIT_MS, everyMs: 1000, seen })
  }

  /** Runs `hearsay` on a host, as its operator does. */
  run(host: number, ...args: readonly string[]): Promise<ProgramEnd> {
    const [command = '', ...before] = this.#network.wrapperOf(host)
    return runProgram(command, [...before, process.execPath, HEARSAY, ...args])
  }

  async close(): Promise<void> {
    await Promise.all(this.#agents.map((agent) => agent.kill()))
  }
}
