import { inProject } from '../../support/project.ts'
import { waitUntil } from '../../support/wait-until.ts'
import type { RealCluster } from './real-clusters.ts'

/** The ServiceAccount of the pods in the guide's manifest. */
export const GUIDE_ACCOUNT = 'shop'
/** The Lease that the manifest's `HEARSAY_WITNESS` names. */
export const GUIDE_LEASE = 'shop'

/** Applies the guide's manifest in a new namespace, and writes the files of a pod's service account into `folder`. */
export async function applyWitnessRole(cluster: RealCluster, namespace: string, folder: string): Promise<void> {
  await cluster.call('POST', '/api/v1/namespaces', { metadata: { name: namespace } })
  const manifest = inProject('examples/shop/kubernetes.yaml')
  const { code, stderr } = await cluster.kubectl('apply', '--namespace', namespace, '--filename', manifest)
  if (code !== 0) throw new Error(`kubectl apply: ${stderr}`)
  await cluster.mountAccount(namespace, GUIDE_ACCOUNT, folder)
  const user = `system:serviceaccount:${namespace}:${GUIDE_ACCOUNT}`
  const resourceAttributes = {
    namespace,
    verb: 'get',
    group: 'coordination.k8s.io',
    resource: 'leases',
    name: GUIDE_LEASE,
  }
  const review = (): Promise<string> =>
    cluster.call('POST', '/apis/authorization.k8s.io/v1/subjectaccessreviews', { spec: { user, resourceAttributes } })
  await waitUntil('the Role is in effect', async () => (await review()).includes('"allowed":true'))
}
