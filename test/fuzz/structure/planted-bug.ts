import { BYTES, defineProtocol, list, record, UINT } from 'hearsay/core'
import type { Plugin } from 'hearsay/plugin-api'

interface Sizes {
  readonly tag: 0
  readonly name: Uint8Array
  readonly sizes: readonly number[]
}

const PROTOCOL = defineProtocol<Sizes>({
  name: 'planted',
  id: 1000,
  version: 1,
  tags: { sizes: 0 },
  codecs: { 0: record({ name: BYTES, sizes: list(UINT, 8) }) },
})

/**
 * A protocol that the fuzzer has never seen and no node sends. It throws for one value of one field, and for another it
 * starts to send messages without end.
 */
export const PLANTED_BUGS: Plugin = {
  name: 'planted',
  setup(context) {
    context.mount(PROTOCOL, (env, peers) => ({
      start() {},
      onEvent() {},
      onMessage(_from, { sizes: [size] }: Sizes) {
        if (size === 2 ** 32) throw new RangeError('a planted bug')
        if (size === 2 ** 16 + 1) env.setTimer(0, 0, 0)
      },
      onTimer() {
        for (const peer of peers.sample(1)) env.send(peer, { tag: 0, name: new Uint8Array(0), sizes: [] }, 'datagram')
        env.setTimer(20, 0, 0)
      },
    }))
    return {}
  },
}
