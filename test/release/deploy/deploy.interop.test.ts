import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { parse, parseAllDocuments } from 'yaml'
import {
  type Agent,
  checkConfig,
  createAgent,
  loadConfig,
  SETTINGS,
  variableName,
} from '../../../packages/agent/src/index.ts'
import { withGateway } from '../../interop/kubernetes/real-clusters.ts'
import { requirePeer } from '../../support/skips.ts'
import { inProject } from '../../support/project.ts'
import { promtoolPath } from '../../support/prometheus.ts'
import { runCli } from '../../support/run-cli.ts'
import { runProgram } from '../../support/run-program.ts'

/** The parts of a manifest that these tests read. */
interface Manifest {
  readonly kind: string
  readonly metadata: { readonly name: string }
  readonly data?: Readonly<Record<string, string>>
  readonly spec: {
    readonly selector: Readonly<Record<string, unknown>>
    readonly clusterIP?: string
    readonly publishNotReadyAddresses?: boolean
    readonly ports?: readonly { readonly port: number; readonly targetPort?: number }[]
    readonly template: { readonly metadata: { readonly labels: object }; readonly spec: PodSpec }
  }
}

interface PodSpec {
  readonly terminationGracePeriodSeconds: number
  readonly containers: readonly {
    readonly args: readonly string[]
    readonly env: readonly { readonly name: string }[]
    readonly ports: readonly { readonly name: string; readonly containerPort: number }[]
    readonly volumeMounts: readonly { readonly mountPath: string }[]
    readonly startupProbe: Probe
    readonly readinessProbe: Probe
    readonly livenessProbe: Probe
  }[]
}

interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string }
}

const folder = mkdtempSync(join(tmpdir(), 'hearsay-deploy-'))
const read = (path: string): string => readFileSync(inProject(`deploy/${path}`), 'utf8')
let agent: Agent
/** The names of all metrics that an agent declares, with or without values. */
let metrics: ReadonlySet<string>

beforeAll(async () => {
  agent = await createAgent({ name: 'a', bind: '127.0.0.1:0', http: false, monitor: '127.0.0.1:0' })
  const text = await (await fetch(`http://${agent.monitorAddress}/metrics`)).text()
  metrics = new Set([...text.matchAll(/^# TYPE (\S+) /gm)].map((match) => match[1] as string))
})

afterAll(async () => {
  await agent.close()
  rmSync(folder, { recursive: true })
})

/** Returns the metric names in the expressions that the agent does not export. */
function unknownMetrics(expressions: readonly string[]): string[] {
  const named = expressions.flatMap((text) => text.match(/\b(?:hearsay|process|nodejs)_\w+/g) ?? [])
  expect(named.length).toBeGreaterThan(0)
  return named.filter((name) => !metrics.has(name) && !metrics.has(name.replace(/_(?:bucket|count|sum)$/, '')))
}

describe('the Prometheus rules', () => {
  it('are valid, and each alert fires only for its own fault', async (context) => {
    const promtool = promtoolPath(requirePeer('prometheus', context))
    for (const args of [
      ['check', 'rules', 'hearsay.rules.yaml'],
      ['test', 'rules', 'hearsay.rules.test.yaml'],
    ]) {
      const { code, stdout, stderr } = await runProgram(promtool, args, { cwd: inProject('deploy/prometheus') })
      expect([code, stderr], stdout).toEqual([0, ''])
    }
  })

  it('use only exported metrics, and each has a test and a runbook', () => {
    const { groups } = parse(read('prometheus/hearsay.rules.yaml')) as {
      groups: { rules: { alert: string; expr: string }[] }[]
    }
    const rules = groups.flatMap((group) => group.rules)
    expect(unknownMetrics(rules.map(({ expr }) => expr))).toEqual([])
    const tests = read('prometheus/hearsay.rules.test.yaml')
    expect(rules.filter(({ alert }) => !tests.includes(`alertname="${alert}"`))).toEqual([])
    const runbooks = read('../docs/agent-operations.md')
    expect(rules.filter(({ alert }) => !runbooks.includes(`\`${alert}\``))).toEqual([])
  })
})

describe('the Grafana dashboard', () => {
  it('uses only exported metrics, and its panels do not overlap', () => {
    const { panels } = JSON.parse(read('grafana/hearsay.json')) as {
      panels: { id: number; targets: { expr: string }[]; gridPos: Record<'x' | 'y' | 'w' | 'h', number> }[]
    }
    expect(unknownMetrics(panels.flatMap(({ targets }) => targets.map(({ expr }) => expr)))).toEqual([])
    const cells = panels.flatMap(({ gridPos: { x, y, w, h } }) =>
      Array.from({ length: w * h }, (_, i) => `${x + (i % w)} ${y + Math.floor(i / w)}`),
    )
    expect(new Set(cells).size).toBe(cells.length)
    expect(new Set(panels.map(({ id }) => id)).size).toBe(panels.length)
  })

  it('contains valid PromQL', async (context) => {
    const promtool = promtoolPath(requirePeer('prometheus', context))
    const { panels } = JSON.parse(read('grafana/hearsay.json')) as { panels: { targets: { expr: string }[] }[] }
    const expressions = panels.flatMap(({ targets }) => targets.map(({ expr }) => expr))
    const rules = expressions.map((expr, i) => ({
      record: `panel:${i}`,
      expr: expr.replaceAll('$__rate_interval', '1m'),
    }))
    const file = join(folder, 'panels.yaml')
    writeFileSync(file, JSON.stringify({ groups: [{ name: 'panels', rules }] }))
    const { code, stderr } = await runProgram(promtool, ['check', 'rules', file])
    expect([code, stderr]).toEqual([0, ''])
  })
})

describe('the Kubernetes manifests', () => {
  const manifests = parseAllDocuments(read('kubernetes/base/hearsay.yaml')).map(
    (document) => document.toJS() as Manifest,
  )
  const of = (kind: string): Manifest => manifests.find((manifest) => manifest.kind === kind) as Manifest
  const [container] = of('StatefulSet').spec.template.spec.containers
  const config = of('ConfigMap').data?.['hearsay.yaml'] ?? ''

  it('contain a valid agent configuration with matching ports', async () => {
    const variables = container?.env.map(({ name }) => name) ?? []
    expect(variables.filter((name) => !SETTINGS.map(variableName).includes(name))).toEqual([])
    const file = join(folder, 'hearsay.yaml')
    const key = join(folder, 'key')
    writeFileSync(file, config)
    writeFileSync(key, Buffer.alloc(32, 7).toString('base64'))
    const environment = { HEARSAY_NAME: 'hearsay-0', HEARSAY_ADVERTISE: '10.0.0.7' }
    const { settings } = await loadConfig({ flags: { keyFile: [key] }, environment, file })
    const { options } = checkConfig(settings, file)
    const ports = [options.bind, options.monitor].map((address) => Number(address?.split(':')[1]))
    expect(new Set(container?.ports.map(({ containerPort }) => containerPort))).toEqual(new Set(ports))
    expect(new Set(of('Service').spec.ports?.map(({ port }) => port))).toEqual(new Set(ports))
    expect(options.join).toEqual([`${of('Service').metadata.name}:${ports[0]}`])
  })

  it('configure the ports and files that they expose and mount, with every component', async (context) => {
    const overlay = mkdtempSync(join(folder, 'overlay-'))
    const { stdout } = await runProgram(requirePeer('kubernetes-client', context), ['kustomize', withGateway(overlay)])
    const built = parseAllDocuments(stdout).map((document) => document.toJS() as Manifest)
    const [pod] = built.find(({ kind }) => kind === 'StatefulSet')?.spec.template.spec.containers ?? []
    const mounted = mkdtempSync(join(folder, 'pod-'))
    for (const { mountPath } of pod?.volumeMounts ?? []) mkdirSync(mounted + mountPath, { recursive: true })
    for (const secret of ['key/key', 'token/token', 'wan-key/key'])
      writeFileSync(`${mounted}/etc/hearsay-${secret}`, Buffer.alloc(32, secret).toString('base64'))
    for (const [name, text] of Object.entries(built.find(({ kind }) => kind === 'ConfigMap')?.data ?? {}))
      writeFileSync(`${mounted}/etc/hearsay/${name}`, text.replaceAll('/etc/', `${mounted}/etc/`))
    const environment = Object.fromEntries(pod?.env.map(({ name }) => [name, '10.0.0.7']) ?? [])
    const { settings } = await loadConfig({ flags: {}, environment, file: `${mounted}/etc/hearsay` })
    expect(checkConfig(settings, 'the ConfigMap').options.kubernetes).toEqual({ export: true, import: true })
    expect(settings.get('wanAdvertise')?.value).toBe('10.0.0.7')
    const listening = ['bind', 'monitor', 'http', 'dns', 'wanBind'].map((key) => settings.get(key)?.value)
    const exposed = built.flatMap(({ kind, spec }) => (kind === 'Service' ? (spec.ports ?? []) : []))
    expect(new Set(exposed.map(({ port, targetPort = port }) => `0.0.0.0:${targetPort}`))).toEqual(new Set(listening))
  })

  it('probe existing endpoints on the monitor port', async () => {
    const probes = [container?.startupProbe, container?.readinessProbe, container?.livenessProbe]
    for (const probe of probes) {
      expect(probe?.httpGet.port).toBe('monitor')
      const response = await fetch(`http://${agent.monitorAddress}${probe?.httpGet.path}`)
      expect([probe?.httpGet.path, response.status]).toEqual([probe?.httpGet.path, 200])
    }
  })

  it('let pods discover each other before they are ready, and allow time to leave', () => {
    const { clusterIP, publishNotReadyAddresses, selector } = of('Service').spec
    expect({ clusterIP, publishNotReadyAddresses }).toEqual({ clusterIP: 'None', publishNotReadyAddresses: true })
    const { template } = of('StatefulSet').spec
    expect(template.metadata.labels).toEqual(selector)
    for (const kind of ['StatefulSet', 'PodDisruptionBudget'])
      expect(of(kind).spec.selector).toEqual({ matchLabels: selector })
    expect(template.spec.terminationGracePeriodSeconds).toBeGreaterThan(10)
  })
})

describe('the systemd unit and the image', () => {
  it('run an existing command with valid flags', async () => {
    const [, , ...unit] = /^ExecStart=(.*)$/m.exec(read('systemd/hearsay.service'))?.[1]?.split(' ') ?? []
    const help = await runCli(['agent', '--help'])
    expect([help.code, unit[0]]).toEqual([0, '--config'])
    expect(help.stdout).toContain(unit[0])
  })

  it('pass systemd-analyze verify', async (context) => {
    if (!existsSync('/usr/bin/systemd-analyze')) return context.skip('systemd-analyze is not installed')
    const file = join(folder, 'hearsay.service')
    writeFileSync(file, read('systemd/hearsay.service').replace('ExecStart=hearsay', `ExecStart=${process.execPath}`))
    const { stdout, stderr } = await runProgram('/usr/bin/systemd-analyze', ['verify', '--man=no', file])
    const problems = `${stdout}${stderr}`.split('\n').filter((line) => line.includes('hearsay.service'))
    return expect(problems).toEqual([])
  })

  it('copy only files that exist and are allowed by the ignore file', () => {
    const docker = read('Dockerfile')
    const copied = [...docker.matchAll(/^COPY (?!--from)(.*) \S+$/gm)].flatMap((match) =>
      (match[1] as string).split(' '),
    )
    expect(copied.length).toBeGreaterThan(0)
    const allowed = read('Dockerfile.dockerignore').split('\n')
    for (const path of copied)
      expect([path, existsSync(inProject(path)), allowed.includes(`!${path}`)]).toEqual([path, true, true])
    expect(docker).toContain('packages/agent/dist/main.js')
  })

  it('are all linked from the README', () => {
    const page = read('README.md')
    const files = readdirSync(inProject('deploy'), { recursive: true, withFileTypes: true }).filter((file) =>
      file.isFile(),
    )
    const names = files.map(({ parentPath, name }) =>
      join(parentPath, name).slice(dirname(inProject('deploy/x')).length + 1),
    )
    expect(names.filter((name) => name !== 'README.md' && !page.includes(`(${name})`))).toEqual([])
  })
})
