import { formatHostPort, HearsayError, type HostPort, parseAddress, parseIp } from 'hearsay-common'
import { lifecycleOf } from '../node/leave.ts'
import type { Plugin } from '../node/plugin.ts'
import { routeTo, sourceAddressTo } from './advertise-address.ts'

/** How often a node whose address is gone looks for a new one. */
const CHECK_MS = 1000
/**
 * How long the workers of a single machine wait for their address to return, as it does after a restart of a VPN. They
 * must stop before a sharded map gives up on the other workers, after 30 s.
 */
const RETURN_MS = 26_000
const MAX_ASKED = 3

/**
 * Returns a plugin that stops the node once members reach it at another address, so that a restart picks that one up.
 * Otherwise the node would stay a member through its outgoing connections, and keep a dead address in DNS.
 *
 * The loss of the address proves nothing, because a DHCP client also drops it while the link is down. A member must
 * answer through the new address.
 *
 * @param seeds - The seeds by which the address was chosen.
 */
export function addressGuard(bind: HostPort, advertised: string, seeds: readonly HostPort[]): Plugin {
  const listed = seeds.filter(({ host }) => parseIp(host) !== undefined)
  const hosts = listed.map(({ host }) => host)
  return {
    name: 'address-guard',
    setup(context) {
      const { node, host } = context
      /** Returns the local address from which one of `others` is reached. */
      const reach = async (others: readonly HostPort[]): Promise<string | undefined> => {
        const { joined } = await node.join(others.slice(0, MAX_ASKED).map((one) => formatHostPort(one.host, one.port)))
        return joined[0] && sourceAddressTo(parseAddress(joined[0]).host)
      }
      const findSuccessor = async (goneMs: number): Promise<string | undefined> => {
        const others = node.members().filter(({ self, status }) => !self && status !== 'left')
        const remote = others.filter((member) => member.host !== advertised)
        if (remote.length > 0) return reach(remote.filter(({ status }) => status === 'alive'))
        // The workers of a single machine have all lost the address, so they can answer only at the new one.
        const next = goneMs < RETURN_MS ? undefined : await routeTo(bind)
        return next && reach(others.map(({ port }) => ({ host: next, port })))
      }
      /** The node may have started before a link was up, on which the other seeds expect it. */
      const findListed = async (): Promise<string | undefined> => {
        const next = bind.host === advertised || hosts.includes(advertised) ? undefined : await routeTo(bind, hosts)
        if (next === undefined || !hosts.includes(next)) return undefined
        return (await reach(listed.filter((seed) => seed.host !== next))) === next ? next : undefined
      }
      const check = async (): Promise<void> => {
        const since = host.now()
        let next = await findListed()
        while (next === undefined && !node.isClosed && !(await isOwnAddress(advertised))) {
          next = await findSuccessor(host.now() - since)
          if (await isOwnAddress(advertised)) return
          if (next === undefined) await new Promise<void>((resolve) => host.schedule(CHECK_MS, resolve))
        }
        if (next === undefined || node.isClosed) return
        const message = `this machine's address has changed from ${advertised} to ${next}, so the node stops: start it again`
        context.warn({ code: 'ERR_NO_ADVERTISE', message, cause: new HearsayError('ERR_NO_ADVERTISE', message) })
        const { onFailure = () => void node.close() } = lifecycleOf(node)
        onFailure('changed address')
      }
      let checking: Promise<unknown> | undefined
      const reset = (): undefined => (checking = undefined)
      context.onEvent(({ type }) => {
        if (type === 'health' || type === 'transport') checking ??= check().then(reset, reset)
      })
      return {}
    },
  }
}

/** Asks the routing table, because the list of interfaces omits a link without a carrier. */
export async function isOwnAddress(host: string): Promise<boolean> {
  return (await sourceAddressTo(host)) === host
}
