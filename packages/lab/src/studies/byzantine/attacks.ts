import type { Plugin, PluginContext } from 'hearsay/plugin-api'
import { evidence } from 'hearsay/plugins'
import type { Payment, Payments } from './app.ts'

/** The zones of the scenario. Half of the members subscribe to each. */
export const ZONES = ['east', 'west'] as const

/** The payees of false payments. Only the scenario knows them. */
export const FALSE_PAYEES = { conflict: 'accomplice', forgery: 'thief' } as const

/** A kind of lie. */
export type Attack = keyof typeof FALSE_PAYEES

/** Publishes one lie. `observed` is the latest payment of an honest member that the attacker has received. */
export async function lie(attack: Attack, payments: Payments, observed: Payment | undefined): Promise<void> {
  const number = payments.nextNumber()
  const payee = FALSE_PAYEES[attack]
  // Each zone sees a valid payment, and a history without a conflict.
  const conflicting = (zone: string): Payment => payments.sign(number, `${payee} in ${zone}`)
  // If this were accepted, it would also prove that the honest payer has spent twice.
  const forged = (): Payment => ({ ...(observed ?? payments.sign(number, 'shop')), payee })
  await Promise.all(ZONES.map((zone) => payments.publish(zone, attack === 'conflict' ? conflicting(zone) : forged())))
}

/** Makes an attacker collude: it keeps its place as an auditor and as a relay of proofs, but sends nothing as either. */
export const silentAuditor: Plugin = {
  name: 'evidence',
  replacesDefault: true,
  setup(context) {
    const mount: PluginContext['mount'] = (protocol, create, ...rest) =>
      context.mount(protocol, (env, peers) => create(Object.assign(env, { send: () => {} }), peers), ...rest)
    const get = (target: PluginContext, key: keyof PluginContext): unknown => {
      const value: unknown = key === 'mount' ? mount : target[key]
      return typeof value === 'function' ? value.bind(target) : value
    }
    evidence().setup(new Proxy(context, { get }))
    return {}
  },
}
