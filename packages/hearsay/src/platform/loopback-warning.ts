import { networkInterfaces } from 'node:os'
import { isLoopback, parseAddress, parseIp } from 'hearsay-common'
import type { Plugin } from '../node/plugin.ts'

/**
 * Warns if a node that advertises a loopback address meets a member on another machine. The join succeeds, because it
 * uses an outgoing connection, but that member cannot reach the node and soon declares it failed.
 */
export function loopbackWarning(): Plugin {
  return {
    name: 'loopback-warning',
    setup(context) {
      context.onEvent((event) => {
        if (event.type !== 'join' || !isLoopbackAddress(context.node.address) || isLocal(event.member.address)) return
        const problem = `this node advertises ${context.node.address}, which members on other machines, such as ${event.member.name}, cannot reach`
        const advice = 'set bind to an address of this machine that they can reach, or to 0.0.0.0'
        context.warn({ code: 'ERR_NO_ADVERTISE', message: `${problem}: ${advice}` })
      })
      return {}
    },
  }
}

function isLoopbackAddress(address: string): boolean {
  const ip = parseIp(parseAddress(address, 0).host)
  return ip !== undefined && isLoopback(ip)
}

function isLocal(address: string): boolean {
  if (isLoopbackAddress(address)) return true
  const { host } = parseAddress(address, 0)
  return Object.values(networkInterfaces()).some((addresses) => addresses?.some((own) => own.address === host))
}
