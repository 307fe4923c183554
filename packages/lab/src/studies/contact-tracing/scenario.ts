import { createPrivateKey, createPublicKey } from 'node:crypto'
import type { StudyContext } from '../study.ts'
import { ALERT_AFTER_S, attach, type Connection, certify, Phone } from './app.ts'
import { INTERVAL_S } from './gaen.ts'
import type { Contact } from './trace.ts'

const EPOCH_S = Date.UTC(2020, 3, 6) / 1000
/** The PKCS #8 header of an Ed25519 private key. */
const KEY_HEADER = Buffer.from('302e020100300506032b657004220420', 'hex')

/**
 * A diagnosis at time `atS`. The patient goes into isolation, and the health worker's phone receives the patient's
 * signed keys.
 */
export type Diagnosis = Readonly<Record<'atS' | 'patient' | 'worker', number>>

/** The contacts in chronological order, and the diagnoses. */
export interface Outbreak {
  readonly people: number
  readonly contacts: readonly Contact[]
  readonly diagnoses: readonly Diagnosis[]
}

/**
 * The time of each person's alert. `Infinity` means that the alert came only at the end, when all phones went online.
 */
export type Alerts = Map<number, number>

/** An identifier that a phone has broadcast. `person` is the sender, which the receiving phones do not know. */
export type Beacon = Readonly<{ person: number; atS: number; identifier: string }>

/** The result of an outbreak replay. The `records` buffer holds every diagnosis key. */
export interface Replay {
  readonly alerts: Alerts
  readonly beacons: readonly Beacon[]
  readonly records: Buffer
  readonly traffic: Readonly<Record<'bytes' | 'nodeExchanges' | 'nodeKeys', number>>
}

/**
 * Replays an outbreak on simulated phones. Only some phones run a full hearsay node: the `nodes` parameter sets how
 * many. At the end, all phones go online.
 */
export function replay(context: StudyContext<never>, { people, contacts, diagnoses }: Outbreak): Promise<Replay> {
  return context.withNetwork({}, async (net) => {
    const random = context.random('keys')
    const key = Buffer.concat([KEY_HEADER, random.bytes(32)])
    const secret = createPrivateKey({ key, format: 'der', type: 'pkcs8' })
    let nowS = 0
    const randomBytes = (length: number): Uint8Array => random.bytes(length)
    const options = { authority: createPublicKey(secret), now: () => EPOCH_S + nowS, randomBytes }
    const phones = Array.from({ length: people }, () => new Phone(options))
    const phone = (person: number): Phone => phones[person] as Phone
    const nodes = await net.createCluster(context.parameters.nodes, () => ({ broadcasts: false }))
    const connectors = nodes.map((node, person) => attach(phone(person), node))
    const traffic = { bytes: 0, nodeExchanges: 0, nodeKeys: 0 }
    const alerts: Alerts = new Map()
    const beacons = new Map<string, Beacon>()
    const published: Buffer[] = []
    const check = (person: number, atS: number): void => {
      if (!alerts.has(person) && phone(person).isAlerted) alerts.set(person, atS)
    }

    const hear = (listener: number, person: number, seconds: number): void => {
      const identifier = phone(person).identifier()
      phone(listener).observe(identifier, seconds)
      beacons.set(`${person} ${Math.floor(nowS / INTERVAL_S)}`, { person, atS: nowS, identifier })
    }
    const meet = async ({ a, b, startS, endS }: Contact): Promise<void> => {
      nowS = startS
      const overNodes = nodes[b] && connectors[a]?.(nodes[b].name)
      const send: Connection = overNodes ?? ((method, payload) => Promise.resolve(phone(b).respond(method, payload)))
      const keysBefore = phone(a).keyCount + phone(b).keyCount
      await phone(a).exchange(async (method, payload) => {
        const response = await send(method, payload)
        traffic.bytes += payload.length + response.length
        return response
      })
      const newKeys = phone(a).keyCount + phone(b).keyCount - keysBefore
      if (overNodes) traffic.nodeExchanges++
      if (overNodes) traffic.nodeKeys += newKeys
      if (newKeys > 0) for (const person of [a, b]) check(person, startS)
      for (let untilS = startS; untilS < endS; nowS = untilS) {
        untilS = Math.min(endS, nowS - (nowS % INTERVAL_S) + INTERVAL_S)
        hear(a, b, untilS - nowS)
        hear(b, a, untilS - nowS)
      }
    }

    for (const [i, event] of inOrder(contacts, diagnoses).entries()) {
      if (i % 1000 === 0) context.progress((0.9 * i) / (contacts.length + diagnoses.length), 'replaying contacts')
      if (i % 1000 === 0) await context.checkpoint()
      if ('startS' in event) await meet(event)
      else {
        nowS = event.atS
        published.push(certify(phone(event.patient).releaseKeys(), secret))
        phone(event.worker).receive(published.at(-1) as Buffer)
        check(event.worker, event.atS)
      }
    }
    const records = Buffer.concat(published)
    for (const person of phones.keys()) {
      phone(person).receive(records)
      check(person, Number.POSITIVE_INFINITY)
    }
    return { alerts, beacons: [...beacons.values()], records, traffic }
  })
}

/**
 * Computes the alerts directly from the contacts and diagnoses, without keys or identifiers.
 *
 * @param isOnline - Whether all phones learn of a diagnosis at once, instead of through contacts.
 */
export function groundTruth({ people, contacts, diagnoses }: Outbreak, isOnline: boolean): Alerts {
  const everyPerson = Array.from({ length: people }, (_, person) => person)
  const secondsWith = everyPerson.map(() => new Map<number, number>())
  const known = everyPerson.map(() => new Set<number>())
  const alerts: Alerts = new Map()
  const learn = (person: number, patients: Iterable<number>, atS: number): void => {
    const set = known[person] as Set<number>
    for (const patient of patients) set.add(patient)
    const seconds = [...set].reduce((sum, patient) => sum + (secondsWith[person]?.get(patient) ?? 0), 0)
    if (seconds >= ALERT_AFTER_S && !alerts.has(person)) alerts.set(person, atS)
  }
  const meet = (person: number, other: number, { startS, endS }: Contact): void => {
    learn(person, known[other] as Set<number>, startS)
    secondsWith[person]?.set(other, (secondsWith[person].get(other) ?? 0) + endS - startS)
  }
  for (const event of inOrder(contacts, diagnoses)) {
    if ('startS' in event) {
      meet(event.a, event.b, event)
      meet(event.b, event.a, event)
    } else for (const person of isOnline ? everyPerson : [event.worker]) learn(person, [event.patient], event.atS)
  }
  for (const { patient } of diagnoses) for (const one of everyPerson) learn(one, [patient], Number.POSITIVE_INFINITY)
  return alerts
}

/** Counts the people whose alert is missing, false or raised at the wrong time. */
export function countWrongAlerts(alerts: Alerts, truth: Alerts): number {
  return [...new Set([...alerts.keys(), ...truth.keys()])].filter((one) => alerts.get(one) !== truth.get(one)).length
}

function inOrder(contacts: readonly Contact[], diagnoses: readonly Diagnosis[]): (Contact | Diagnosis)[] {
  const timeOf = (event: Contact | Diagnosis): number => ('startS' in event ? event.startS : event.atS)
  return [...diagnoses, ...contacts].sort((x, y) => timeOf(x) - timeOf(y))
}
