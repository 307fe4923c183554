import { expect, it, vi } from 'vitest'
import { FakeApiServer } from '../../../../test/interop/kubernetes/fake-api-server.ts'
import { FakeCluster } from '../../../../test/interop/kubernetes/fake-cluster.ts'
import { exportedService } from '../../../../test/interop/kubernetes/objects.ts'
import { ApiServer } from './api-server.ts'

const loaded = vi.hoisted(() => vi.fn())
vi.mock('@kubernetes/client-node', () => {
  loaded()
  return import('kubernetes-client-1')
})

it('authenticates with version 1 of the Kubernetes client', async ({ signal }) => {
  using fake = await new FakeApiServer(new FakeCluster(exportedService('web'))).listen()
  const server = await ApiServer.configure(fake.kubeconfig, signal)
  expect(await server.list('services', '')).toHaveProperty(
    'items',
    expect.arrayContaining([expect.objectContaining({ metadata: expect.objectContaining({ name: 'web' }) })]),
  )
  expect(loaded).toHaveBeenCalled()
})
