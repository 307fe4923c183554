import type { FastifyInstance } from 'fastify'
import * as v from 'valibot'
import type { HearsayNode } from '../../../hearsay/src/node/hearsay-node.ts'
import { compareViews, type ViewComparison, viewOf } from '../diagnosis/compare-views.ts'
import { diagnose } from '../diagnosis/doctor.ts'
import { gatherFindings } from '../diagnosis/findings.ts'
import { processReport } from '../diagnosis/process-report.ts'
import { whyMember } from '../diagnosis/why.ts'
import { checked } from './bodies.ts'
import type {
  DebugAnswer,
  DoctorAnswer,
  ProbedMember,
  ProbesAnswer,
  ViewAnswer,
  ViewsAnswer,
  WhyAnswer,
} from './diagnosis-shapes.ts'
import { RequestError } from './request-error.ts'
import { SCHEMA } from './shapes.ts'

const name = v.pipe(v.string(), v.maxLength(512))
const whyQuery = v.strictObject({ node: name, all: v.optional(v.picklist(['true', 'false']), 'false') })
const viewQuery = v.strictObject({ of: name })

/** What the routes need of their agent. */
interface DiagnosisTarget {
  readonly node: HearsayNode
  settings(): Readonly<Record<string, unknown>>
}

/** What happened, what others believe, and what is wrong. */
export function addDiagnosisRoutes(http: FastifyInstance, agent: DiagnosisTarget): void {
  const { node } = agent
  http.get('/v1/hearsay/why', (request) => answerWhy(node, request.query))
  http.get('/v1/hearsay/views', () => compareViews(node).then(toViewsAnswer))
  http.get('/v1/hearsay/view', (request) => answerView(node, request.query))
  http.get(
    '/v1/hearsay/doctor',
    (): Promise<DoctorAnswer> =>
      gatherFindings(node).then((findings) => ({ schema: SCHEMA, checks: diagnose(findings) })),
  )
  http.get('/v1/hearsay/probes', (): ProbesAnswer => ({ schema: SCHEMA, members: probedMembers(node) }))
  http.get('/v1/hearsay/debug', (): DebugAnswer => {
    const histories = node.diagnosis.remembered.map((member) => node.diagnosis.history(member))
    return { schema: SCHEMA, settings: agent.settings(), histories, report: processReport() }
  })
}

async function answerWhy(node: HearsayNode, given: unknown): Promise<WhyAnswer> {
  const { node: member, all } = checked(whyQuery, given)
  const why = await whyMember(node, member, all === 'true')
  if (why === undefined) throw noMember(`no member is called ${member}, and none was`)
  return { schema: SCHEMA, ...why }
}

async function answerView(node: HearsayNode, given: unknown): Promise<ViewAnswer> {
  const { of } = checked(viewQuery, given)
  const view = await viewOf(node, of)
  if (view === undefined) throw noMember(`${of} does not tell what it believes: it is away, or not hearsay's`)
  return { schema: SCHEMA, of, members: [...view].map(([member, belief]) => ({ name: member, ...belief })) }
}

function toViewsAnswer({ survey, ...comparison }: ViewComparison): ViewsAnswer {
  const { members, strangers, silent } = survey
  return { schema: SCHEMA, compared: members.map((member) => member.name), strangers, silent, ...comparison }
}

function probedMembers(node: HearsayNode): ProbedMember[] {
  const others = node.members().filter(({ self }) => !self)
  return others.map((member) => {
    const { answered, phi } = node.diagnosis.history(member.name)
    return { name: member.name, status: member.status, answered, phi: phi?.values.at(-1) ?? null }
  })
}

function noMember(message: string): RequestError {
  return new RequestError(404, 'ERR_NO_SUCH_MEMBER', message)
}
