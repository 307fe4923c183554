import type { HearsayError } from 'hearsay-common'
import { type ApiResponse, callLease, type Pod } from './kubernetes-api.ts'
import { checkRecordName, recordError, type ServiceRecord } from './service-record.ts'
import { VersionedRecord } from './versioned-record.ts'

const ANNOTATION = 'hearsay/record'
const STATUS = { ok: 200, created: 201, unauthorized: 401, forbidden: 403, notFound: 404, conflict: 409, invalid: 422 }
const MAX_MESSAGE_LENGTH = 400

/** The fields of a Lease that matter here. A write sends the others back unchanged. */
interface Lease {
  readonly metadata: {
    readonly name: string
    readonly resourceVersion?: string
    readonly annotations?: Readonly<Record<string, string>>
  }
}

/**
 * Returns a record in an annotation of the Lease `name`, in the pod's namespace.
 *
 * Unlike a ConfigMap, a Lease can be created with PUT. That request has the name in its path, so a Role can limit even
 * the verb `create` to this one object.
 */
export function kubernetesRecord(name: string, pod: Pod): ServiceRecord {
  return new VersionedRecord<Lease>(`kubernetes:${checkRecordName(name)}`, {
    async get(signal) {
      const response = await callLease(pod, name, signal)
      if (response.status === STATUS.notFound) return { value: undefined, version: { metadata: { name } } }
      const lease = parseLease(response, name)
      return { value: lease.metadata.annotations?.[ANNOTATION], version: lease }
    },
    async put(value, lease, signal) {
      // The metadata has the uid too. Without it, this request would create a deleted Lease again.
      const metadata = { ...lease.metadata, annotations: { ...lease.metadata.annotations, [ANNOTATION]: value } }
      const response = await callLease(pod, name, signal, { ...lease, metadata })
      return isConflict(response) ? undefined : parseLease(response, name)
    },
  })
}

function isConflict({ status, body }: ApiResponse): boolean {
  const wasCreatedMeanwhile = status === STATUS.invalid && body.includes('metadata.resourceVersion')
  return status === STATUS.conflict || wasCreatedMeanwhile
}

function parseLease(response: ApiResponse, name: string): Lease {
  const isSuccess = response.status === STATUS.ok || response.status === STATUS.created
  if (isSuccess) return JSON.parse(response.body) as Lease
  throw refusal(response, name)
}

function refusal({ status, body }: ApiResponse, name: string): HearsayError {
  if (status === STATUS.unauthorized)
    return recordError(
      'Kubernetes rejects the token of the pod’s service account',
      'check that the account still exists, and restart the pod',
    )
  const message = statusMessage(body)
  const [, account] = /User "([^"]+)" cannot \w+ resource/.exec(message) ?? [] // a quota or a webhook also gives 403
  if (status === STATUS.forbidden && account !== undefined) {
    const rule = `{ apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [${name}], verbs: [get, create, update] }`
    return recordError(`${account} may not use the Lease "${name}"`, `bind it to a Role with the rule ${rule}`)
  }
  return recordError(
    `the Kubernetes API server answers with status ${status} (${message.slice(0, MAX_MESSAGE_LENGTH)})`,
    'check the control plane and its admission policies',
  )
}

/** Returns the message of a Status object. A proxy, or an overloaded server, answers with plain text instead. */
function statusMessage(body: string): string {
  try {
    return String((JSON.parse(body) as { readonly message: unknown }).message)
  } catch {
    return body.trim()
  }
}
