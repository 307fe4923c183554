import type { Finding } from 'hearsay'

const ADVICE = {
  API: 'check the connection to the API server, and the credentials and RBAC rules of the agent',
  CONFLICT: 'give the Service the same ports in every cluster',
  SKIPPED: 'correct the service, or stop exporting or importing it',
  STALE: 'run hearsay doctor on the agents of that source',
} as const

/** Returns a finding with the code `ERR_KUBERNETES_<kind>`. */
export function problem(kind: keyof typeof ADVICE, message: string): Finding {
  return { code: `ERR_KUBERNETES_${kind}`, message, advice: ADVICE[kind] }
}
