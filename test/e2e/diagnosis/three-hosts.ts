import type { MembersResponse, StatusResponse } from '../../../packages/agent/src/index.ts'
import { TestProcess } from '../../support/child-process.ts'
import { HEARSAY } from '../../support/project.ts'
import { type ProgramResult, runProgram } from '../../support/run-program.ts'
import type { TwoSwitches } from '../../support/two-switches.ts'
import { waitUntil } from '../../support/wait-until.ts'

/** A fixed key is safe here, because the network namespaces are isolated. */
const KEY = Buffer.alloc(32, 1).toString('base64')
const TIMEOUT_MS = 120_000

/** The agents web-1, web-2 and web-3, each in its own network namespace. The third is alone on its switch. */
export class ThreeHosts {
  readonly #network: TwoSwitches
  readonly #agents: readonly TestProcess[]

  constructor(network: TwoSwitches) {
    this.#network = network
    this.#agents = [0, 1, 2].map((host) => {
      const join = host === 0 ? [] : ['--join', network.addressOf(0)]
      const bind = ['--name', `web-${host + 1}`, '--bind', `${network.addressOf(host)}:7946`]
      const [command = '', ...wrapperArgs] = network.wrapperOf(host)
      const args = [...wrapperArgs, process.execPath, HEARSAY, 'agent', ...bind, ...join, '--partition', 'expected=3']
      return new TestProcess(command, args, { HEARSAY_KEY: KEY })
    })
  }

  /** Waits until a host reports a quorum status, which lags behind its membership view. */
  async untilQuorumStatus(quorumStatus: 'majority' | 'minority', host: number): Promise<void> {
    const condition = async (): Promise<boolean> => {
      const { code, stdout } = await this.run(host, 'status', '--json')
      return code === 0 && (JSON.parse(stdout) as StatusResponse).partition?.quorumStatus === quorumStatus
    }
    await waitUntil(`web-${host + 1} is in the ${quorumStatus}`, condition, { timeoutMs: TIMEOUT_MS, everyMs: 1000 })
  }

  /** Waits until a host sees the given number of failed members, and no suspects. */
  async until(host: number, failed: number): Promise<void> {
    const condition = async (): Promise<boolean> => {
      const { code, stdout } = await this.run(host, 'members', '--json')
      if (code !== 0) return false
      const { members } = JSON.parse(stdout) as MembersResponse
      const dead = members.filter(({ status }) => status === 'failed').length
      return members.length === 3 && dead === failed && members.every(({ status }) => status !== 'suspect')
    }
    const seen = (): string => this.#agents[host]?.output.slice(-500) ?? ''
    await waitUntil(`web-${host + 1} sees ${failed} failed members`, condition, {
      timeoutMs: TIMEOUT_MS,
      everyMs: 1000,
      seen,
    })
  }

  /** Runs the `hearsay` CLI on a host. */
  run(host: number, ...args: readonly string[]): Promise<ProgramResult> {
    const [command = '', ...wrapperArgs] = this.#network.wrapperOf(host)
    return runProgram(command, [...wrapperArgs, process.execPath, HEARSAY, ...args])
  }

  async close(): Promise<void> {
    await Promise.all(this.#agents.map((agent) => agent.kill()))
  }
}
