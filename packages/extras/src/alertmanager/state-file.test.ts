import { describe, expect, it } from 'vitest'
import { dataNetwork } from '../../../../test/support/data-node.ts'
import { silenceData } from '../../../../test/support/silence-part.ts'
import { alertmanager } from './index.ts'

const FILE = '/data/.alertmanager'

async function createCluster() {
  const net = dataNetwork()
  const common = { dialect: 'alertmanager', plugins: [alertmanager()] } as const
  const keeper = await net.createNode({ ...common, name: 'keeper', dataDir: '/data' })
  const peer = await net.createNode({ ...common, name: 'peer', join: 'keeper' })
  await net.advance(1000)
  const silence = (id: string) => peer.alertmanager.share({ key: 'sil', data: silenceData({ id, updatedAt: 5 }) })
  const overwrite = async (edit: (bytes: Uint8Array) => Uint8Array): Promise<void> => {
    const { files } = net.disk(keeper).mount()
    const bytes = edit(files.readFileSync(FILE))
    const file = await files.open(FILE, 'w')
    await file.write(bytes).finally(() => file.close())
  }
  return { net, common, keeper, peer, silence, overwrite }
}

describe('the Alertmanager state in a data directory', () => {
  it('survives a power cut of all members, and reaches a new one', async () => {
    const { net, common, keeper, peer, silence } = await createCluster()
    silence('x')
    peer.alertmanager.share({ key: 'new', data: Uint8Array.of(1, 2, 3) })
    await net.advance(3000)
    const state = peer.alertmanager.state()
    net.crash(peer)
    net.cutPower(keeper)
    await net.restart(keeper)
    const next = await net.createNode({ ...common, name: 'next', join: 'keeper' })
    await net.advance(1000)
    expect(next.alertmanager.state()).toEqual(state)
  })

  it('has the last change before a close, even if the clock is then set back', async () => {
    const { net, keeper, peer } = await createCluster()
    net.crash(peer)
    net.jumpClock(keeper, 86_400_000)
    keeper.alertmanager.share({ key: 'sil', data: silenceData({ id: 'x', updatedAt: 86_400 }) })
    await net.settle(keeper.close())
    net.jumpClock(keeper, -86_400_000)
    expect((await net.restart(keeper)).alertmanager.silences()).toMatchObject([{ id: 'x' }])
  })

  it('reports a full disk, and is saved once there is room', async () => {
    const { net, keeper, peer, silence } = await createCluster()
    const free = net.disk(keeper).fill()
    silence('x')
    await net.advance(3000)
    expect(keeper.findings()).toMatchObject([{ code: 'ERR_DISK_FULL' }])
    free()
    await net.advance(3000)
    expect(keeper.findings()).toEqual([])
    net.crash(peer)
    net.cutPower(keeper)
    expect((await net.restart(keeper)).alertmanager.silences()).toMatchObject([{ id: 'x' }])
  })

  it.each([
    { code: 'ERR_CORRUPT', edit: (bytes: Uint8Array) => bytes.subarray(0, -3) },
    { code: 'ERR_CORRUPT', edit: (bytes: Uint8Array) => bytes.with(0, 0) },
    { code: 'ERR_UNSUPPORTED', edit: (bytes: Uint8Array) => bytes.with(bytes.indexOf(0x31), 0x32) },
  ])('is refused with $code rather than overwritten', async ({ code, edit }) => {
    const { net, keeper, silence, overwrite } = await createCluster()
    silence('x')
    await net.advance(3000)
    await net.settle(keeper.close())
    await overwrite(edit)
    await expect(net.restart(keeper)).rejects.toMatchObject({ code, message: expect.stringContaining(FILE) })
  })
})
