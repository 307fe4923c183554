import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { AlertsAnswer, SilencesAnswer } from '../../packages/agent/src/index.ts'
import { freePorts } from '../support/free-ports.ts'
import { HearsayAgent } from '../support/hearsay-agent.ts'
import { HEARSAY } from '../support/project.ts'
import { runProgram } from '../support/run-program.ts'
import { Alertmanager } from './alertmanager.ts'

/** Members notify one after another, this long apart: Alertmanager's own 15 s would be waited for. */
const FLAGS = ['--cluster.peer-timeout=1s']

/** Alertmanagers that come and go around one hearsay agent, which stays. */
export class SilenceKeepers {
  readonly hearsay: HearsayAgent
  readonly #program: string
  readonly #webhook: Server
  readonly #all: Alertmanager[] = []

  private constructor(program: string, hearsay: HearsayAgent, webhook: Server) {
    this.#program = program
    this.hearsay = hearsay
    this.#webhook = webhook
  }

  /** Starts the agent, and who takes notifications. */
  static async start(program: string): Promise<SilenceKeepers> {
    const [port = 0, httpPort = 0] = await freePorts(2)
    const webhook = createServer((request, answer) => request.resume().on('end', () => answer.end()))
    await new Promise<void>((resolve) => webhook.listen(0, '127.0.0.1', resolve))
    const args = ['--dialect', 'alertmanager']
    const hearsay = new HearsayAgent({ name: 'hearsay', port, httpPort, args })
    const keepers = new SilenceKeepers(program, hearsay, webhook)
    await hearsay.start()
    return keepers
  }

  /** One more Alertmanager, with nothing on its disk, which knows the agent alone. */
  async fresh(): Promise<Alertmanager> {
    const [port = 0, webPort = 0] = await freePorts(2)
    const { port: hookPort } = this.#webhook.address() as AddressInfo
    const webhook = `http://127.0.0.1:${hookPort}/`
    const options = { program: this.#program, port, webPort, peer: this.hearsay.address, webhook, flags: FLAGS }
    const alertmanager = new Alertmanager(options)
    this.#all.push(alertmanager)
    return alertmanager.start()
  }

  /** What `hearsay alertmanager silences` says. */
  async silences(): Promise<SilencesAnswer['silences']> {
    return ((await this.#ask('silences')) as SilencesAnswer).silences
  }

  /** What `hearsay alertmanager alerts` says. */
  async alerts(): Promise<AlertsAnswer['alerts']> {
    return ((await this.#ask('alerts')) as AlertsAnswer).alerts
  }

  async stop(): Promise<void> {
    this.#webhook.close()
    await Promise.all([this.hearsay, ...this.#all].map((party) => party.kill().catch(() => {})))
  }

  async #ask(what: string): Promise<unknown> {
    const http = `127.0.0.1:${this.hearsay.options.httpPort}`
    const args = [HEARSAY, 'alertmanager', what, '--json', '--http', http]
    const { code, stdout, stderr } = await runProgram(process.execPath, args)
    if (code !== 0) throw new Error(`hearsay alertmanager ${what} ended with ${code}: ${stderr}`)
    return JSON.parse(stdout)
  }
}
