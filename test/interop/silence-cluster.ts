import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { AlertsResponse, SilencesResponse } from '../../packages/agent/src/index.ts'
import { freePorts } from '../support/free-ports.ts'
import { HearsayAgent } from '../support/hearsay-agent.ts'
import { HEARSAY } from '../support/project.ts'
import { runProgram } from '../support/run-program.ts'
import { Alertmanager } from './alertmanager.ts'

/** Shortens the delay between members' notifications from Alertmanager's default of 15 s. */
const FLAGS = ['--cluster.peer-timeout=1s']

/** A long-running hearsay agent with Alertmanagers that start and stop around it. */
export class SilenceCluster {
  readonly hearsay: HearsayAgent
  readonly #program: string
  readonly #webhook: Server
  readonly #all: Alertmanager[] = []

  private constructor(program: string, hearsay: HearsayAgent, webhook: Server) {
    this.#program = program
    this.hearsay = hearsay
    this.#webhook = webhook
  }

  /** Starts the agent and a webhook receiver. */
  static async start(program: string): Promise<SilenceCluster> {
    const [port = 0, httpPort = 0] = await freePorts(2)
    const webhook = createServer((request, response) => request.resume().on('end', () => response.end()))
    await new Promise<void>((resolve) => webhook.listen(0, '127.0.0.1', resolve))
    const args = ['--dialect', 'alertmanager']
    const hearsay = new HearsayAgent({ name: 'hearsay', port, httpPort, args })
    const cluster = new SilenceCluster(program, hearsay, webhook)
    await hearsay.start()
    return cluster
  }

  /** Starts an Alertmanager with empty storage whose only peer is the agent. */
  async fresh(): Promise<Alertmanager> {
    const [port = 0, webPort = 0] = await freePorts(2)
    const { port: hookPort } = this.#webhook.address() as AddressInfo
    const webhook = `http://127.0.0.1:${hookPort}/`
    const options = { program: this.#program, port, webPort, peer: this.hearsay.address, webhook, flags: FLAGS }
    const alertmanager = new Alertmanager(options)
    this.#all.push(alertmanager)
    return alertmanager.start()
  }

  /** Returns the output of `hearsay alertmanager silences`. */
  async silences(): Promise<SilencesResponse['silences']> {
    return ((await this.#ask('silences')) as SilencesResponse).silences
  }

  /** Returns the output of `hearsay alertmanager alerts`. */
  async alerts(): Promise<AlertsResponse['alerts']> {
    return ((await this.#ask('alerts')) as AlertsResponse).alerts
  }

  async stop(): Promise<void> {
    this.#webhook.close()
    await Promise.all([this.hearsay, ...this.#all].map((agent) => agent.kill().catch(() => {})))
  }

  async #ask(label: string): Promise<unknown> {
    const http = `127.0.0.1:${this.hearsay.options.httpPort}`
    const args = [HEARSAY, 'alertmanager', label, '--json', '--http', http]
    const { code, stdout, stderr } = await runProgram(process.execPath, args)
    if (code !== 0) throw new Error(`hearsay alertmanager ${label} exited with ${code}: ${stderr}`)
    return JSON.parse(stdout)
  }
}
