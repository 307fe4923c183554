import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { parse, parseAllDocuments } from 'yaml'
import { type Agent, checkConfig, createAgent, loadConfig, SETTINGS, variableOf } from '../../packages/agent/src/index.ts'
import { neededPeer } from '../support/skips.ts'
import { inProject } from '../support/project.ts'
import { promtoolOf } from '../support/prometheus.ts'
import { runCli } from '../support/run-cli.ts'
import { runProgram } from '../support/run-program.ts'

/** As far as these tests look into it. */
interface Manifest {
  readonly kind: string
  readonly metadata: { readonly name: string }
  readonly data?: Readonly<Record<string, string>>
  readonly spec: {
    readonly selector: Readonly<Record<string, unknown>>
    readonly clusterIP?: string
    readonly publishNotReadyAddresses?: boolean
    readonly ports?: readonly { readonly port: number }[]
    readonly template: { readonly metadata: { readonly labels: object }; readonly spec: PodSpec }
  }
}

interface PodSpec {
  readonly terminationGracePeriodSeconds: number
  readonly containers: readonly {
    readonly args: readonly string[]
    readonly env: readonly { readonly name: string }[]
    readonly ports: readonly { readonly name: string; readonly containerPort: number }[]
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
/** Every metric that an agent has, whether it has values now or not. */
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

/** Metrics that expressions name and no agent has. */
function unknownIn(expressions: readonly string[]): string[] {
  const named = expressions.flatMap((text) => text.match(/\b(?:hearsay|process|nodejs)_\w+/g) ?? [])
  expect(named.length).toBeGreaterThan(0)
  return named.filter((name) => !metrics.has(name) && !metrics.has(name.replace(/_(?:bucket|count|sum)$/, '')))
}

describe('the rules for Prometheus', () => {
  it('are valid, and each alert fires by its own fault alone', async (context) => {
    const promtool = promtoolOf(neededPeer('prometheus', context))
    for (const args of [
      ['check', 'rules', 'hearsay.rules.yaml'],
      ['test', 'rules', 'hearsay.rules.test.yaml'],
    ]) {
      const { code, stdout, stderr } = await runProgram(promtool, args, { cwd: inProject('deploy/prometheus') })
      expect([code, stderr], stdout).toEqual([0, ''])
    }
  })

  it('name metrics that agents have, and each is tested', () => {
    const { groups } = parse(read('prometheus/hearsay.rules.yaml')) as {
      groups: { rules: { alert: string; expr: string }[] }[]
    }
    const rules = groups.flatMap((group) => group.rules)
    expect(unknownIn(rules.map(({ expr }) => expr))).toEqual([])
    const tests = read('prometheus/hearsay.rules.test.yaml')
    expect(rules.filter(({ alert }) => !tests.includes(`alertname="${alert}"`))).toEqual([])
  })
})

describe('the dashboard for Grafana', () => {
  it('names metrics that agents have, in panels that do not overlap', () => {
    const { panels } = JSON.parse(read('grafana/hearsay.json')) as {
      panels: { id: number; targets: { expr: string }[]; gridPos: Record<'x' | 'y' | 'w' | 'h', number> }[]
    }
    expect(unknownIn(panels.flatMap(({ targets }) => targets.map(({ expr }) => expr)))).toEqual([])
    const cells = panels.flatMap(({ gridPos: { x, y, w, h } }) =>
      Array.from({ length: w * h }, (_, i) => `${x + (i % w)} ${y + Math.floor(i / w)}`),
    )
    expect(new Set(cells).size).toBe(cells.length)
    expect(new Set(panels.map(({ id }) => id)).size).toBe(panels.length)
  })

  it('asks what Prometheus understands', async (context) => {
    const promtool = promtoolOf(neededPeer('prometheus', context))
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

describe('the manifests for Kubernetes', () => {
  const manifests = parseAllDocuments(read('kubernetes/hearsay.yaml')).map((document) => document.toJS() as Manifest)
  const of = (kind: string): Manifest => manifests.find((manifest) => manifest.kind === kind) as Manifest
  const [container] = of('StatefulSet').spec.template.spec.containers
  const config = of('ConfigMap').data?.['hearsay.yaml'] ?? ''

  it('have a configuration with which an agent could begin, and ports that are its own', async () => {
    const variables = container?.env.map(({ name }) => name) ?? []
    expect(variables.filter((name) => !SETTINGS.map(variableOf).includes(name))).toEqual([])
    const [file, key] = [join(folder, 'hearsay.yaml'), join(folder, 'key')]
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

  it('probe what agents answer, at the port for that', async () => {
    const probes = [container?.startupProbe, container?.readinessProbe, container?.livenessProbe]
    for (const probe of probes) {
      expect(probe?.httpGet.port).toBe('monitor')
      const answer = await fetch(`http://${agent.monitorAddress}${probe?.httpGet.path}`)
      expect([probe?.httpGet.path, answer.status]).toEqual([probe?.httpGet.path, 200])
    }
  })

  it('let pods find one another before they are ready, and leave in peace', () => {
    const { clusterIP, publishNotReadyAddresses, selector } = of('Service').spec
    expect({ clusterIP, publishNotReadyAddresses }).toEqual({ clusterIP: 'None', publishNotReadyAddresses: true })
    const { template } = of('StatefulSet').spec
    expect(template.metadata.labels).toEqual(selector)
    for (const kind of ['StatefulSet', 'PodDisruptionBudget'])
      expect(of(kind).spec.selector).toEqual({ matchLabels: selector })
    expect(template.spec.terminationGracePeriodSeconds).toBeGreaterThan(10)
  })
})

describe('the unit for systemd and the image', () => {
  it('run a command that there is, with flags that it knows', async () => {
    const [, , ...unit] = /^ExecStart=(.*)$/m.exec(read('systemd/hearsay.service'))?.[1]?.split(' ') ?? []
    const help = await runCli(['agent', '--help'])
    expect([help.code, unit[0]]).toEqual([0, '--config'])
    expect(help.stdout).toContain(unit[0])
  })

  it('are well-formed for systemd', async (context) => {
    if (!existsSync('/usr/bin/systemd-analyze')) return context.skip('systemd-analyze is not installed')
    const file = join(folder, 'hearsay.service')
    writeFileSync(file, read('systemd/hearsay.service').replace('/usr/bin/hearsay', process.execPath))
    const { stdout, stderr } = await runProgram('/usr/bin/systemd-analyze', ['verify', '--man=no', file])
    const faults = `${stdout}${stderr}`.split('\n').filter((line) => line.includes('hearsay.service'))
    return expect(faults).toEqual([])
  })

  it('copy files that are there, and whose way into the image is open', () => {
    const docker = read('Dockerfile')
    const copied = [...docker.matchAll(/^COPY (?!--from)(.*) \S+$/gm)].flatMap((match) =>
      (match[1] as string).split(' '),
    )
    expect(copied.length).toBeGreaterThan(0)
    const open = read('Dockerfile.dockerignore').split('\n')
    for (const path of copied)
      expect([path, existsSync(inProject(path)), open.includes(`!${path}`)]).toEqual([path, true, true])
    expect(docker).toContain('dist/cli/main.js')
  })

  it('are told of on their page, each file', () => {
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
