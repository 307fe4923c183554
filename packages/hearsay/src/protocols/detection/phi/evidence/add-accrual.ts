import type { SuspicionSink, Membership, MemberView } from '../../../../core/ports.ts'
import { hasFeature } from '../../../../core/features.ts'
import type { Stack } from '../../../../core/stack.ts'
import { HEARTBEAT_TAGS } from '../../../../core/tags.ts'
import { Heartbeats, type MemberSource } from '../heartbeats/heartbeats.ts'
import { SuspicionForwarder } from './suspicion-forwarder.ts'
import { HealthScaledLevel } from './health-scaled-level.ts'
import { type AccrualOptions, heartbeatSettings } from './options.ts'

/**
 * Adds heartbeat-based failure detection on top of a membership layer. Only members that advertise the `heartbeats`
 * feature, as this node must, send and monitor heartbeats.
 */
export function addAccrual(stack: Stack, membership: Membership & SuspicionSink, options: AccrualOptions): Heartbeats {
  const level = new HealthScaledLevel(options.threshold, () => membership.health)
  const settings = { ...heartbeatSettings(options), levels: [level] }
  const heartbeats = stack.add(HEARTBEAT_TAGS, (env) => new Heartbeats(env, participants(membership), settings))
  stack.add({}, () => new SuspicionForwarder(membership))
  return heartbeats
}

function participants(membership: Membership): MemberSource {
  return { node: membership.node, members: () => membersOf(membership) }
}

function* membersOf(membership: Membership): Iterable<MemberView> {
  for (const member of membership.members()) if (hasFeature(member, 'heartbeats')) yield member
}
