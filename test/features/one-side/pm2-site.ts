import { createSwitch, type Installation, Server } from '../../interop/two-servers/server.ts'
import { type Observations, Visitors } from '../../interop/two-servers/visitors.ts'
import { HEARSAY } from '../../support/project.ts'
import { waitUntil } from '../../support/wait-until.ts'

/** The users' observations in one row. */
export interface RowResult extends Observations {
  readonly name: string
  /** The last lines of each server. */
  readonly printed: readonly string[]
}

const PORTS = { HEARSAY_BIND: '0.0.0.0:7946', HEARSAY_PORT_COUNT: '16' }
/** A member that knows that it is cut off must fail a call within this time. */
const PROMPT_MS = 2000

/** The machines of one site, and their users. */
export class Site {
  /** The older machine, which breaks ties. */
  readonly a: Server
  readonly b: Server
  /** The machine for a witness. */
  readonly third: Server
  readonly visitors: Visitors = new Visitors()
  #servers: Server[]

  constructor(installation: Installation) {
    createSwitch()
    this.a = new Server(1, installation)
    this.b = new Server(2, installation)
    this.third = new Server(3, installation)
    this.#servers = [this.a]
  }

  /** Starts A with the settings for a first server. */
  async startOne(): Promise<void> {
    await this.a.deploy({})
    await this.a.untilReady()
  }

  /** Starts or reloads A, and then B. From its next start, A lists both addresses too. */
  async startTwo(key: string): Promise<void> {
    const shared = { ...PORTS, HEARSAY_KEY: key }
    await this.a.deploy(shared)
    await this.a.untilReady()
    await this.b.deploy({ ...shared, HEARSAY_JOIN: `${this.a.ip},${this.b.ip}` })
    await this.b.untilReady()
    this.a.variables = this.b.variables
    this.#servers = [this.a, this.b]
  }

  /**
   * Runs one situation while users visit every server. No request may fail, except on the victims. Afterward, every
   * server must become ready, and know every login and logout.
   * @param alarm - Matches the only alarm that a server may print.
   */
  async row(
    name: string,
    victims: readonly Server[],
    situation: () => Promise<unknown>,
    alarm?: RegExp,
  ): Promise<void> {
    const { visitors } = this
    const servers = this.#servers
    console.error(`PM2, ${name}`)
    visitors.expectService(...servers)
    const observations = await visitors.during(servers, async () => {
      await visitors.untilBusy()
      visitors.expectNothing(...victims)
      await situation()
      for (const server of servers) await server.untilReady()
      for (const server of servers) await visitors.verify(server)
    })
    const lines = servers.map((server) => server.takeLines().map((line) => `${server.name}: ${line}`))
    const alarms = lines
      .flat()
      .filter((line) => /ERR_(KEYS_LOST|INTERNAL|INVARIANT|FOREIGN_CLUSTER)/.test(line) && alarm?.test(line) !== true)
    const printed = lines.flatMap((own) => own.filter((line) => !/: +at /.test(line)).slice(-8))
    const result: RowResult = { ...observations, name, problems: [...observations.problems, ...alarms], printed }
    console.log(JSON.stringify(result))
  }

  /** Waits until a running server has lost its quorum. It must then fail calls promptly, and say what to do. */
  async untilCutOff(server: Server): Promise<void> {
    const { visitors } = this
    const failure = (method: string, path: string): Promise<string> =>
      server.request(method, path).then(() => '', String)
    const isUnready = async (): Promise<boolean> =>
      (await Promise.all([1, 2, 3, 4].map(() => failure('GET', '/readyz')))).every((text) => text.includes(': 503'))
    await waitUntil(`${server.name} fails /readyz`, isUnready, { everyMs: 200, timeoutMs: 30_000 })
    visitors.expect((await failure('GET', '/livez')) === '', `${server.name} fails /livez`)
    const startedAt = performance.now()
    const error = await failure('POST', '/login')
    visitors.expect(performance.now() - startedAt < PROMPT_MS, `${server.name} is slow to fail a call`)
    const isHelpful = error.includes('hearsay take-over') && error.includes('hearsay witness')
    visitors.expect(isHelpful, `the error of ${server.name} does not name both commands: ${error}`)
  }

  /** Starts a machine and its workers, without waiting until they are ready. */
  async boot(server: Server): Promise<void> {
    server.powerOn()
    await server.deploy()
  }

  /** Runs `hearsay witness` on the third machine, and waits until it votes. */
  async startWitness(): Promise<void> {
    const args = [HEARSAY, 'witness', '--join', this.a.ip, '--join', this.b.ip, '--data-dir', this.third.dataDir]
    let output = ''
    const onOutput = (text: string): unknown => (output += text)
    const variables = { HEARSAY_KEY: this.a.variables['HEARSAY_KEY'] ?? '' }
    this.third.run(args, variables, onOutput).catch(() => {}) // it runs until the power fails
    await waitUntil('the witness votes', () => output.includes('is a voter'), { timeoutMs: 30_000, seen: () => output })
  }
}
