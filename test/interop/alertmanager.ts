import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { TestProcess } from '../support/child-process.ts'
import { waitUntil } from '../support/wait-until.ts'
import { suspectedIn } from './memberlist-log.ts'

const LOG_WARNING = /\[(?:WARN|ERR)\]|level=(?:warn|error)/

/** Options for running an Alertmanager. */
export interface AlertmanagerOptions {
  readonly program: string
  readonly port: number
  readonly webPort: number
  /** The cluster address of a peer. */
  readonly peer?: string
  /** The URL that receives notifications. Default: none. */
  readonly webhook?: string
  /** Additional command-line flags. */
  readonly flags?: readonly string[]
}

/** A real Alertmanager on loopback, controlled over HTTP. */
export class Alertmanager {
  /** The warnings and errors in its log. */
  readonly logWarnings: string[] = []
  /** The members that it suspected or marked failed after a suspicion. */
  readonly suspected: string[] = []
  readonly #options: AlertmanagerOptions
  readonly #folder = mkdtempSync(join(tmpdir(), 'hearsay-alertmanager-'))
  #process: TestProcess | undefined

  constructor(options: AlertmanagerOptions) {
    this.#options = options
  }

  /** Its cluster address. */
  get address(): string {
    return `127.0.0.1:${this.#options.port}`
  }

  async start(): Promise<this> {
    const { program, webPort, peer, webhook, flags = [] } = this.#options
    const config = join(this.#folder, 'config.yml')
    writeFileSync(config, createConfig(webhook))
    const args = [
      `--config.file=${config}`,
      `--storage.path=${join(this.#folder, 'data')}`,
      `--web.listen-address=127.0.0.1:${webPort}`,
      `--cluster.listen-address=${this.address}`,
      '--log.level=debug', // memberlist's warnings are logged at this level
      ...(peer === undefined ? [] : [`--cluster.peer=${peer}`]),
      ...flags,
    ]
    this.#process = new TestProcess(program, args, {}, (line) => this.#onLine(line))
    const isUp = (): Promise<boolean> =>
      this.peers().then(
        () => true,
        () => false,
      )
    await waitUntil('the Alertmanager responds', isUp, { seen: () => this.#process?.output.slice(-500) })
    return this
  }

  /** Returns the addresses of the members it considers alive, including its own. */
  async peers(): Promise<string[]> {
    const status = (await this.#get('api/v2/status')) as { cluster: { peers: readonly { address: string }[] } }
    return status.cluster.peers.map((peer) => peer.address).sort()
  }

  /** Creates a silence and returns its id. */
  async silence(label: string): Promise<string> {
    const now = Date.now()
    const response = await fetch(this.#url('api/v2/silences'), {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({
        matchers: [{ name: label, value: 'x', isRegex: false, isEqual: true }],
        startsAt: new Date(now).toISOString(),
        endsAt: new Date(now + 3_600_000).toISOString(),
        createdBy: 'hearsay',
        comment: 'a check',
      }),
    })
    if (!response.ok) throw new Error(`silence: ${response.status} ${await response.text()}`)
    return ((await response.json()) as { silenceID: string }).silenceID
  }

  /** Returns the ids of all its silences. */
  async silences(): Promise<string[]> {
    return (await this.silenceDetails()).map(({ id }) => id)
  }

  /** Returns all silences as reported by its API. */
  async silenceDetails(): Promise<readonly { readonly id: string }[]> {
    return (await this.#get('api/v2/silences')) as { id: string }[]
  }

  /** Sends it an alert, as Prometheus would. */
  async alert(name: string): Promise<void> {
    const body = JSON.stringify([{ labels: { alertname: name } }])
    const headers = { 'content-type': 'application/json' }
    const response = await fetch(this.#url('api/v2/alerts'), { method: 'POST', headers, body })
    if (!response.ok) throw new Error(`alert: ${response.status} ${await response.text()}`)
  }

  /** Stops it with SIGTERM. Returns its silence and notification log snapshots, by their gossip state keys. */
  async stop(): Promise<{ readonly sil: Buffer; readonly nfl: Buffer }> {
    this.#process?.signal('SIGTERM')
    await this.#process?.exited
    const [sil, nfl] = ['silences', 'nflog'].map((name) => readFileSync(join(this.#folder, 'data', name)))
    return { sil: sil as Buffer, nfl: nfl as Buffer }
  }

  /** Returns the value of a metric series, given exactly as it is exposed, or 0 if it is absent. */
  async metric(series: string): Promise<number> {
    const text = await (await fetch(this.#url('metrics'))).text()
    const line = text.split('\n').find((candidate) => candidate.startsWith(`${series} `))
    return Number(line?.slice(series.length) ?? 0)
  }

  async kill(): Promise<void> {
    await this.#process?.kill()
    rmSync(this.#folder, { recursive: true, force: true })
  }

  #onLine(line: string): void {
    const suspected = suspectedIn(line)
    if (suspected !== undefined) this.suspected.push(suspected)
    if (LOG_WARNING.test(line)) this.logWarnings.push(line)
  }

  async #get(path: string): Promise<unknown> {
    const response = await fetch(this.#url(path))
    if (!response.ok) throw new Error(`${path}: ${response.status}`)
    return response.json()
  }

  #url(path: string): string {
    return `http://127.0.0.1:${this.#options.webPort}/${path}`
  }
}

function createConfig(webhook: string | undefined): string {
  const configs = webhook === undefined ? [] : [{ url: webhook }]
  const route = { receiver: 'r', group_by: ['alertname'], group_wait: '0s' }
  return JSON.stringify({ route, receivers: [{ name: 'r', webhook_configs: configs }] }) // JSON is valid YAML
}
