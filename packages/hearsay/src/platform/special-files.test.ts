import { afterEach, describe, expect, it } from 'vitest'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { createDataNode, type DataNode } from '../../../../test/support/data-node.ts'

/** Reports a size of 0, but never ends. */
const DEVICE = '/dev/zero'
const bind = '127.0.0.1:0'

describe('a path that names a device', () => {
  let node: DataNode | undefined
  afterEach(() => node?.close())

  it('is rejected as a keyring, a certificate or a payload', async () => {
    await expect(createDataNode({ bind, keyring: DEVICE })).rejects.toMatchObject({ code: 'ERR_FILE' })
    const tls = { ca: DEVICE, cert: DEVICE, key: DEVICE }
    await expect(createDataNode({ bind, tls })).rejects.toMatchObject({ code: 'ERR_BAD_CERTIFICATE' })
    node = await createDataNode({ bind })
    await expect(node.share(DEVICE)).rejects.toMatchObject({ code: 'ERR_FILE' })
  })

  it('is neither read nor replaced as a snapshot', async () => {
    const warnings: string[] = []
    node = await createDataNode({ bind, snapshot: DEVICE })
    node.on('warning', ({ message }) => warnings.push(message))
    await waitUntil('a warning', () => warnings.length > 0)
    expect(warnings).toEqual([expect.stringContaining('not a regular file')])
  })
})
