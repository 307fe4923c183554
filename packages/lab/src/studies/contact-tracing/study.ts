import { StudyOptionError } from '../run-study.ts'
import { quantile, type Study, type StudyClaim, type StudyContext } from '../study.ts'
import { identifiersIn, noisyCount, RECORD_BYTES, split } from './app.ts'
import { guessSketchIdentifiers, link, observedEpsilon, sketchIdentifier } from './privacy.ts'
import { countWrongAlerts, groundTruth, type Outbreak, replay } from './scenario.ts'
import { loadTrace } from './trace.ts'

type Parameter = 'people' | 'conference' | 'cases' | 'epsilon'

const AREAS = [0, 1, 2, 3, 4, 5, 6, 7]

const claims: readonly StudyClaim[] = [
  {
    id: 'alerts-equal-ground-truth',
    text: 'Only exposed people are alerted, each as soon as the keys can reach their phone.',
    measure: 'wrong-alerts',
    provenance: 'guarantee',
    band: { max: 0 },
  },
  {
    id: 'uses-nodes',
    text: 'Phones exchange keys over complete hearsay nodes.',
    measure: 'node-exchanges',
    provenance: 'guarantee',
    band: { min: 1 },
  },
  {
    id: 'healthy-unlinkable',
    text: 'Even with all published keys, an eavesdropper cannot follow an undiagnosed person for more than 15 minutes.',
    measure: 'linked-healthy-beacons',
    provenance: 'guarantee',
    band: { max: 0 },
  },
  {
    id: 'sketch-linkable',
    text: 'With the salt and the user ids, an eavesdropper links nearly all beacons of the baseline.',
    measure: 'sketch-linked-share',
    provenance: 'pilot',
    band: { min: 0.99 },
  },
  {
    id: 'alerts-within-hours',
    text: 'An unsourced report claims that contacts are alerted within 4 hours. We accept that if at least 90% of the exposed people are alerted at most 4 hours later than with a server.',
    measure: 'alerted-in-4-h-share',
    provenance: 'unsourced',
    band: { min: 0.9 },
  },
  {
    id: 'epsilon',
    text: 'One person changes the probability of a released area count by a factor of at most e^ε, with ε = 1.',
    measure: 'observed-epsilon',
    published: 1,
    provenance: 'formula',
    band: { min: 0.9, max: 1.12 },
  },
]

/** Studies exposure notification. Phones use rotating identifiers, and pass diagnosis keys directly to each other. */
export const study: Study<Parameter> = {
  name: 'contact-tracing',
  aliases: ['aarogya-setu'],
  title: 'Exposure notification without internet',
  question: 'Can phones alert the right people without a server, how soon, and can an eavesdropper follow anyone?',
  seconds: 10,
  parameters: {
    nodes: { default: 30, min: 4, max: 2000, integer: true, description: 'Phones that are whole nodes' },
    people: { default: 0, min: 0, max: 100_000, integer: true, description: 'Maximum people; 0 for the whole trace' },
    conference: { default: 0, min: 0, max: 1, integer: true, description: '1 for the conference, 0 for the office' },
    cases: { default: 10, min: 1, max: 1000, integer: true, description: 'People who are diagnosed' },
    epsilon: { default: 1, min: 0.2, max: 4, description: 'The privacy parameter ε of the area counts' },
  },
  sizes: {
    small: { nodes: 4, people: 12, cases: 2 },
    real: { nodes: 10, people: 10, cases: 2 },
    full: { nodes: 100, people: 2000, cases: 30 },
  },
  claims,
  memoryBytes: ({ nodes, people, cases }) => 80e6 + nodes * nodes * 5e3 + (people || 403) * (400e3 + cases * 5e3),

  async run(context) {
    const { epsilon } = context.parameters
    const outbreak = createOutbreak(context)
    const { alerts, beacons, records, traffic } = await replay(context, outbreak)
    const exposed = groundTruth(outbreak, true)
    const delaysH = [...exposed].map(([person, atS]) => ((alerts.get(person) ?? Number.POSITIVE_INFINITY) - atS) / 3600)
    const offline = delaysH.filter(Number.isFinite)
    const shareWithin = (hours: number): number => offline.filter((h) => h <= hours).length / Math.max(1, exposed.size)

    context.progress(0.9, 'eavesdropping')
    const ours = link(beacons, split(records, RECORD_BYTES).map(identifiersIn))
    const sketchBeacons = beacons.map((one) => ({ ...one, identifier: sketchIdentifier(one.person, one.atS) }))
    const sketch = link(sketchBeacons, guessSketchIdentifiers(outbreak.people, beacons))
    const patients = new Set(outbreak.diagnoses.map(({ patient }) => patient))

    const random = context.random('noise')
    const release = (count: number): number => noisyCount(count, epsilon, () => random.float())
    const counts = AREAS.map((area) => [...alerts.keys()].filter((person) => person % AREAS.length === area).length)
    const m = {
      'wrong-alerts': countWrongAlerts(alerts, groundTruth(outbreak, false)),
      'exposed-people': exposed.size,
      'alerted-offline-share': shareWithin(Number.POSITIVE_INFINITY),
      'alerted-in-4-h-share': shareWithin(4),
      'alert-median-h': offline.length > 0 ? quantile(offline, 0.5) : 0,
      'node-exchanges': traffic.nodeExchanges,
      'node-transferred-keys': traffic.nodeKeys,
      'contact-bytes': traffic.bytes / outbreak.contacts.length,
      'linked-healthy-beacons': ours.linked.filter(({ person }) => !patients.has(person)).length,
      'linked-share': ours.linked.length / beacons.length,
      'longest-track-h': ours.longestS / 3600,
      'sketch-linked-share': sketch.linked.length / beacons.length,
      'sketch-longest-track-h': sketch.longestS / 3600,
      'sketch-secret-salt-linked-share': link(sketchBeacons, []).linked.length / beacons.length,
      'observed-epsilon': observedEpsilon(release),
      'area-error-people': counts.reduce((sum, count) => sum + Math.abs(release(count) - count), 0) / counts.length,
    }
    const percent = (share: number): string => `${(100 * share).toFixed(1)}%`
    const delay = `The median alert came ${m['alert-median-h'].toFixed(1)} h later than a server would have delivered it, and ${percent(m['alerted-in-4-h-share'])} of the exposed people were alerted at most 4 h late.`
    const points = Array.from({ length: 25 }, (_, i) => ({ x: 3 * i, value: 100 * shareWithin(3 * i) }))
    const labels = { xLabel: 'hours after a server would have alerted them', yLabel: 'exposed people alerted (%)' }
    return {
      summary: [
        `Without a server, the phones alerted ${offline.length} of the ${exposed.size} exposed people (${percent(m['alerted-offline-share'])}), in a population of ${outbreak.people}. ${offline.length > 0 ? delay : ''}`.trim(),
        m['wrong-alerts'] === 0
          ? `No one was alerted by mistake.${offline.length < exposed.size ? ' The missing alerts are not errors of the app: no chain of meetings carried the keys to those phones before the run ended.' : ''}`
          : `For ${m['wrong-alerts']} people, the alert was false, missing or mistimed, compared with what their meetings allow.`,
        `With our design, the eavesdropper could attribute ${percent(m['linked-share'])} of the beacons to a person that it followed for more than 15 minutes, and it followed one person for up to ${m['longest-track-h'].toFixed(0)} h. ${m['linked-healthy-beacons'] === 0 ? 'It could follow only patients, because their keys are published.' : 'It could even follow people who were never diagnosed.'} With the baseline, it can compute every user’s beacons itself. It attributed ${percent(m['sketch-linked-share'])} of them, and followed one person for up to ${m['sketch-longest-track-h'].toFixed(0)} h.`,
      ],
      measurements: m,
      figures: [{ title: 'Alerts without internet', ...labels, series: [{ label: 'from phone to phone', points }] }],
    }
  },
}

/**
 * Picks random people who will be diagnosed halfway through the trace. Removes the contacts that they have after the
 * diagnosis.
 */
function createOutbreak({ parameters, data, random: randomFor }: StudyContext<Parameter>): Outbreak {
  const { nodes, cases, conference, people: maxPeople } = parameters
  const random = randomFor('outbreak')
  const trace = maxPeople === 1 ? [] : loadTrace(data, conference === 1, maxPeople, random)
  const people = trace.reduce((count, { a, b }) => Math.max(count, a + 1, b + 1), 0)
  if (nodes > people || cases >= people)
    throw new StudyOptionError(`the trace has ${people} people: nodes must not exceed that, and cases must be fewer`)
  const patients = random.sample([...new Array(people).keys()].slice(1), cases)
  const workers = [...new Array(nodes).keys()].filter((person) => !patients.includes(person))
  const diagnoses = patients.map((patient) => {
    const atS = trace[Math.floor(random.float(0.4, 0.7) * trace.length)]?.startS as number
    return { atS, patient, worker: random.pick(workers) }
  })
  const isolatedAt = new Map(diagnoses.map(({ patient, atS }) => [patient, atS]))
  const isolation = (person: number): number => isolatedAt.get(person) ?? Number.POSITIVE_INFINITY
  const shortened = trace.map((one) => ({ ...one, endS: Math.min(one.endS, isolation(one.a), isolation(one.b)) }))
  const contacts = shortened.filter(({ startS, endS }) => startS < endS)
  if (!contacts.some(({ a, b }) => a < nodes && b < nodes))
    throw new StudyOptionError(`the ${nodes} most active people never meet each other: increase nodes`)
  return { people, contacts, diagnoses }
}
