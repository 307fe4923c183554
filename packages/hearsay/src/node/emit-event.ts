import type { EventEmitter } from 'node:events'
import type { NodeEvent, NodeEvents } from './api.ts'

/** Emits a node event on the EventEmitter, with the listener arguments for its type. */
export function emitEvent(node: EventEmitter<NodeEvents>, event: Exclude<NodeEvent, { readonly type: 'gap' }>): void {
  switch (event.type) {
    case 'suspect':
      node.emit('suspect', event.member, event.from)
      return
    case 'transport':
      node.emit('transport', event.member, event.transport, event.isUp)
      return
    case 'conflict':
      node.emit('conflict', event.member, event.claimant)
      return
    case 'partition':
      node.emit('partition', event.view)
      return
    case 'linkBroken':
      node.emit('linkBroken', event.link, event.isBroken)
      return
    case 'healing':
      node.emit('healing', event.progress)
      return
    case 'healed':
      node.emit('healed', event.report)
      return
    case 'event':
      node.emit('event', event.event)
      return
    case 'query':
      node.emit('query', event.query)
      return
    case 'broadcast':
      node.emit('broadcast', event.message)
      return
    case 'health':
      node.emit('health', event.score)
      return
    case 'selfRefute':
      node.emit('selfRefute', event.incarnation)
      return
    case 'warning':
      node.emit('warning', event.warning)
      return
    default:
      node.emit(event.type, event.member)
  }
}
