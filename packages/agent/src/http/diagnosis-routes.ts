import type { FastifyInstance } from 'fastify'
import type { HearsayNode } from 'hearsay'
import { compareViews, type ViewComparison, fetchView } from '../diagnosis/compare-views.ts'
import { report } from '../diagnosis/doctor.ts'
import { describeRefusals } from '../diagnosis/explain-strict.ts'
import { gatherFindings } from '../diagnosis/findings.ts'
import { processReport } from '../diagnosis/process-report.ts'
import { sampleCluster, toMatrix, toProbeGraph } from '../diagnosis/cluster-sample.ts'
import { explainMember } from '../diagnosis/why.ts'
import { viewQuery, whyQuery } from './bodies.ts'
import type {
  DebugResponse,
  DoctorResponse,
  MatrixResponse,
  ProbedMember,
  ProbesResponse,
  TopologyResponse,
  ViewResponse,
  ViewsResponse,
  WhyResponse,
} from './diagnosis-responses.ts'
import { RequestError } from './request-error.ts'
import { SCHEMA } from './responses.ts'
import { singleFlight } from './single-flight.ts'
import { validate } from './validate.ts'
import type { AgentNode } from '../options.ts'

/**
 * How long the members' status reports are cached. Without the cache, every HTTP poll would query the members again.
 */
const SAMPLE_KEPT_MS = 900

/** The parts of the agent that the diagnostic routes use. */
interface DiagnosisTarget {
  readonly node: AgentNode
  readonly wan?: HearsayNode | undefined
  settings(): Readonly<Record<string, unknown>>
}

/**
 * Adds the routes for the CLI commands `why`, `diff-views`, `doctor`, `top` and `debug`. Also adds the routes for the
 * dashboard's matrix and topology views.
 */
export function addDiagnosisRoutes(http: FastifyInstance, agent: DiagnosisTarget): void {
  const { node } = agent
  const why = singleFlight((member: string, all: boolean) => handleWhy(node, member, all))
  const sample = singleFlight(() => sampleCluster(node), SAMPLE_KEPT_MS)
  http.get('/v1/hearsay/why', (request) => {
    const { node: member, all } = validate(whyQuery, request.query)
    return why(member, all === 'true')
  })
  http.get(
    '/v1/hearsay/matrix',
    (): Promise<MatrixResponse> => sample().then((result) => ({ schema: SCHEMA, ...toMatrix(node, result) })),
  )
  http.get(
    '/v1/hearsay/topology',
    (): Promise<TopologyResponse> => sample().then((result) => ({ schema: SCHEMA, ...toProbeGraph(result) })),
  )
  http.get('/v1/hearsay/views', () => compareViews(node).then(toViewsResponse))
  http.get('/v1/hearsay/view', (request) => handleView(node, request.query))
  http.get(
    '/v1/hearsay/doctor',
    (): Promise<DoctorResponse> =>
      gatherFindings(node, agent.wan).then((findings) => ({ schema: SCHEMA, ...report(findings) })),
  )
  http.get('/v1/hearsay/probes', (): ProbesResponse => ({ schema: SCHEMA, members: probedMembers(node) }))
  http.get('/v1/hearsay/debug', (): DebugResponse => {
    const histories = node.diagnosis.knownMembers.map((member) => node.diagnosis.history(member))
    return { schema: SCHEMA, settings: agent.settings(), histories, report: processReport() }
  })
}

async function handleWhy(node: HearsayNode, member: string, all: boolean): Promise<WhyResponse> {
  const why = await explainMember(node, member, all)
  if (why === undefined)
    throw memberNotFound(
      [`no current or former member is named ${member}`, ...describeRefusals(node, member)].join('. '),
    )
  return { schema: SCHEMA, ...why }
}

async function handleView(node: HearsayNode, query: unknown): Promise<ViewResponse> {
  const { of } = validate(viewQuery, query)
  const view = await fetchView(node, of)
  if (view === undefined)
    throw memberNotFound(`${of} did not report its view: it is unreachable, or not a hearsay node`)
  return { schema: SCHEMA, of, members: [...view].map(([member, entry]) => ({ name: member, ...entry })) }
}

function toViewsResponse({ survey, ...comparison }: ViewComparison): ViewsResponse {
  const { members, unsupported, silent } = survey
  return { schema: SCHEMA, compared: members.map((member) => member.name), unsupported, silent, ...comparison }
}

function probedMembers(node: HearsayNode): ProbedMember[] {
  const others = node.members().filter(({ self }) => !self)
  return others.map((member) => {
    const { lastAck, phi } = node.diagnosis.history(member.name)
    return { name: member.name, status: member.status, lastAck, phi: phi?.values.at(-1) ?? null }
  })
}

function memberNotFound(message: string): RequestError {
  return new RequestError(404, 'ERR_NO_SUCH_MEMBER', message)
}
