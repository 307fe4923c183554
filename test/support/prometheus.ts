import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { TestProcess } from './child-process.ts'
import { freePort } from './free-ports.ts'
import { waitUntil } from './wait-until.ts'

/** A pending or firing alert. */
export interface Alert {
  readonly state: 'pending' | 'firing'
  readonly labels: Readonly<Record<string, string>>
}

/** Returns the path of promtool, which Debian installs next to the server. */
export function promtoolPath(prometheus: string): string {
  return join(dirname(prometheus), 'promtool')
}

/** A Prometheus process on loopback that scrapes every 3 seconds and evaluates rules every second. */
export class Prometheus implements AsyncDisposable {
  readonly #url: string
  readonly #folder: string
  readonly #process: TestProcess

  private constructor(program: string, port: number, folder: string) {
    this.#url = `http://127.0.0.1:${port}/api/v1`
    this.#folder = folder
    this.#process = new TestProcess(program, [
      `--config.file=${join(folder, 'prometheus.yaml')}`,
      `--storage.tsdb.path=${join(folder, 'data')}`,
      `--web.listen-address=127.0.0.1:${port}`,
    ])
  }

  /**
   * Starts Prometheus and waits until it responds.
   *
   * @param targets - The `host:port` addresses to scrape as the job `hearsay`.
   * @param rules - The contents of a rules file.
   */
  static async start(program: string, targets: readonly string[], rules: string): Promise<Prometheus> {
    const folder = mkdtempSync(join(tmpdir(), 'hearsay-prometheus-'))
    const config = {
      global: { scrape_interval: '3s', scrape_timeout: '3s', evaluation_interval: '1s' },
      rule_files: [join(folder, 'rules.yaml')],
      scrape_configs: [{ job_name: 'hearsay', static_configs: [{ targets }] }],
    }
    writeFileSync(join(folder, 'prometheus.yaml'), JSON.stringify(config)) // JSON is valid YAML
    writeFileSync(join(folder, 'rules.yaml'), rules)
    const server = new Prometheus(program, await freePort(), folder)
    const seen = (): string => server.#process.output.slice(-1000)
    await waitUntil(
      'Prometheus responds',
      () =>
        server.query('1').then(
          () => true,
          () => false,
        ),
      { seen },
    )
    return server
  }

  /** Returns the current values of an expression. */
  async query(expression: string): Promise<readonly number[]> {
    const response = (await this.#get(`query?query=${encodeURIComponent(expression)}`)) as {
      readonly resultType: string
      readonly result: readonly { readonly value: readonly [number, string] }[]
    }
    return response.resultType === 'vector' ? response.result.map(({ value }) => Number(value[1])) : []
  }

  async alerts(): Promise<readonly Alert[]> {
    return ((await this.#get('alerts')) as { alerts: readonly Alert[] }).alerts
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#process.kill()
    rmSync(this.#folder, { recursive: true, force: true })
  }

  async #get(path: string): Promise<unknown> {
    const response = await fetch(`${this.#url}/${path}`)
    const { status, data, error } = (await response.json()) as { status: string; data: unknown; error?: string }
    if (status !== 'success') throw new Error(`Prometheus rejected ${path}: ${error}`)
    return data
  }
}
