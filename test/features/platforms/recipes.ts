import { readFileSync } from 'node:fs'
import { parse, parseAllDocuments } from 'yaml'
import { inProject } from '../../support/project.ts'

type Variables = Readonly<Record<string, string>>
type VariableList = readonly { readonly name: string; readonly value?: string }[]

/** A manifest of the reference application, and the behavior of the platform that runs it. */
export interface Recipe {
  readonly env: Variables
  readonly graceMs: number
  readonly signal: NodeJS.Signals
  readonly family: 4 | 6
  /** The name that has an address record for each container, and the search domain. */
  readonly dns: { readonly name: string; readonly search?: string; readonly lagMs: number }
  /** Whether the load balancer drains a container before the signal, or notices a second after it, or is nginx. */
  readonly balancer: 'drains' | 'lags' | 'nginx'
  /**
   * With `in place`, a container stops before its replacement starts, with the same name and address. With `recreate`,
   * all containers do so at once.
   */
  readonly rollout: 'one by one' | 'all at once' | 'in place' | 'recreate'
  /** Another address of each container, at which the others cannot reach it. */
  readonly otherAddress?: (id: number) => string
  /** A name for the container's own address in its `/etc/hosts`. */
  readonly alias?: string
}

const read = (name: string): string => readFileSync(inProject(`examples/shop/${name}`), 'utf8')
const toVariables = (list: VariableList): Variables =>
  Object.fromEntries(list.map(({ name, value = '' }) => [name, value]))

function kubernetes(): Recipe {
  const [service, deployment] = parseAllDocuments(read('kubernetes.yaml')).map(
    (document) => document.toJS() as unknown,
  ) as [
    { metadata: { name: string }; spec: { publishNotReadyAddresses?: boolean } },
    { spec: { template: { spec: { terminationGracePeriodSeconds: number; containers: [{ env: VariableList }] } } } },
  ]
  if (service.spec.publishNotReadyAddresses !== true)
    throw new Error('DNS would not list the pods until they are ready')
  const pod = deployment.spec.template.spec
  const search = 'default.svc.cluster.local'
  return {
    env: { ...toVariables(pod.containers[0].env), HEARSAY_WITNESS: 'off' }, // the imitation has no API server
    graceMs: 1000 * pod.terminationGracePeriodSeconds,
    signal: 'SIGTERM',
    family: 4,
    dns: { name: `${service.metadata.name}.${search}`, search, lagMs: 1000 },
    balancer: 'lags',
    rollout: 'one by one',
  }
}

function compose(): Recipe {
  const { services } = parse(read('compose.yaml')) as {
    services: { shop: { environment: Variables; stop_grace_period: string } }
  }
  return {
    env: services.shop.environment,
    graceMs: 1000 * Number.parseInt(services.shop.stop_grace_period, 10),
    signal: 'SIGTERM',
    family: 4,
    dns: { name: 'shop', lagMs: 0 },
    balancer: 'nginx',
    rollout: 'all at once',
  }
}

function ecs(): Recipe {
  const task = JSON.parse(read('ecs-task.json')) as {
    containerDefinitions: [{ environment: VariableList; stopTimeout: number }]
  }
  const [{ environment, stopTimeout }] = task.containerDefinitions
  return {
    env: toVariables(environment),
    graceMs: 1000 * stopTimeout,
    signal: 'SIGTERM',
    family: 4,
    dns: { name: 'shop.prod.internal', lagMs: 5000 },
    balancer: 'drains',
    rollout: 'all at once',
    otherAddress: () => '169.254.172.2/22',
  }
}

function fly(): Recipe {
  const settings = [...read('fly.toml').matchAll(/^(\w+) = "?(.*?)"?$/gm)].map(
    ([, key = '', value = '']) => [key, value] as const,
  )
  const { app, kill_timeout: timeout } = Object.fromEntries(settings)
  return {
    env: Object.fromEntries(settings.filter(([key]) => /^[A-Z]/.test(key))),
    graceMs: 1000 * Number(timeout),
    signal: 'SIGINT',
    family: 6,
    dns: { name: `${app}.internal`, lagMs: 5000 },
    balancer: 'drains',
    rollout: 'in place',
    otherAddress: (id) => `2001:db8:f::${id}/128`,
    alias: 'fly-local-6pn',
  }
}

/** The platforms that are imitated. */
export const RECIPES: Readonly<Record<string, () => Recipe>> = { kubernetes, compose, ecs, fly }
