import type { IncomingMessage } from 'node:http'
import { join } from 'node:path'
import { errorMessage } from 'hearsay-common'
import { readTextFile } from 'hearsay-common/node'
import { socketLookup } from '../discovery/look-up-host.ts'
import { MAX_RECORD_BYTES, recordError, REQUEST_TIMEOUT_MS } from './service-record.ts'

const SERVICE_ACCOUNT_FOLDER = '/var/run/secrets/kubernetes.io/serviceaccount'

/** What Kubernetes gives a pod, so that it can call the API server. */
export interface Pod {
  readonly host: string | undefined
  readonly port: string | undefined
  /** The folder with the files `token`, `ca.crt` and `namespace`. */
  readonly serviceAccount: string
}

/** A response of the API server. */
export interface ApiResponse {
  readonly status: number
  readonly body: string
}

/** Returns the pod in which this process runs. Its `host` is undefined outside Kubernetes. */
export function ownPod(): Pod {
  return {
    host: process.env['KUBERNETES_SERVICE_HOST'],
    port: process.env['KUBERNETES_SERVICE_PORT'],
    serviceAccount: SERVICE_ACCOUNT_FOLDER,
  }
}

/**
 * Reads a Lease in the pod's namespace, or replaces it if `body` is given.
 *
 * Each call reads the service account's files, because the token rotates. It also has its own connection, because a
 * kept one may lead to an API server that has vanished with the machine whose loss the record must settle.
 *
 * @throws {HearsayError} `ERR_UNAVAILABLE` if there is no response.
 */
export async function callLease(pod: Pod, name: string, signal: AbortSignal, body?: object): Promise<ApiResponse> {
  if (!pod.host)
    throw recordError(
      'this process does not run in a pod, because KUBERNETES_SERVICE_HOST is not set',
      'outside Kubernetes, use a record in PostgreSQL or etcd',
    )
  const namespace = readAccountFile(pod, 'namespace')
  const deadline = AbortSignal.any([signal, AbortSignal.timeout(REQUEST_TIMEOUT_MS)])
  const options = {
    host: pod.host,
    port: pod.port,
    method: body === undefined ? 'GET' : 'PUT',
    path: `/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases/${name}`,
    headers: {
      authorization: `Bearer ${readAccountFile(pod, 'token')}`,
      'content-type': 'application/json',
      'user-agent': 'hearsay',
    },
    ca: readAccountFile(pod, 'ca.crt'),
    agent: false,
    lookup: socketLookup,
    signal: deadline,
  }
  const { request } = await import('node:https')
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(options, resolve)
        .on('error', reject)
        .end(body && JSON.stringify(body))
    })
    return { status: response.statusCode ?? 0, body: await readBody(response) }
  } catch (error) {
    const reason = deadline.aborted ? 'timeout' : ((error as NodeJS.ErrnoException).code ?? errorMessage(error))
    throw recordError(
      `the Kubernetes API server at ${pod.host} cannot be reached (${reason})`,
      'check the control plane, and that no NetworkPolicy blocks the pod’s way to it',
    )
  }
}

function readAccountFile({ serviceAccount }: Pod, file: string): string {
  const path = join(serviceAccount, file)
  try {
    return readTextFile(path, 'configuration').trim()
  } catch {
    throw recordError(`${path} cannot be read`, 'set automountServiceAccountToken: true in the pod’s spec')
  }
}

async function readBody(response: IncomingMessage): Promise<string> {
  let body = ''
  for await (const chunk of response.setEncoding('utf8') as AsyncIterable<string>) {
    body += chunk
    if (body.length > MAX_RECORD_BYTES) throw new Error('the response is too large')
  }
  return body
}
