import type { Env, PeerId } from '../../packages/hearsay/src/core/env.ts'
import type { LayerEvent, LagEvent, UndeliverableEvent } from '../../packages/hearsay/src/core/event.ts'
import type { Layer } from '../../packages/hearsay/src/core/layer.ts'
import type { Message } from '../../packages/hearsay/src/core/message.ts'

/** Hooks that a {@link ScriptedLayer} calls after logging each input. */
export interface LayerScript {
  readonly onStart?: (env: Env) => void
  readonly onMessage?: (env: Env, from: PeerId, message: Message) => void
  readonly onTimer?: (env: Env, kind: number, key: number) => void
  readonly onEvent?: (env: Env, event: LayerEvent) => void
}

/** A layer for simulator tests that logs each input with the node's local time, then runs a script. */
export class ScriptedLayer implements Layer {
  readonly env: Env
  readonly lines: string[] = []
  readonly #script: LayerScript

  constructor(env: Env, script: LayerScript = {}) {
    this.env = env
    this.#script = script
  }

  start(): void {
    this.#script.onStart?.(this.env)
  }

  onMessage(from: PeerId, message: Message): void {
    this.#write(`message ${message.tag} from ${from}`)
    this.#script.onMessage?.(this.env, from, message)
  }

  onTimer(kind: number, key: number): void {
    this.#write(`timer ${kind}/${key}`)
    this.#script.onTimer?.(this.env, kind, key)
  }

  onEvent(event: LayerEvent): void {
    this.#write(describe(event))
    this.#script.onEvent?.(this.env, event)
  }

  #write(text: string): void {
    this.lines.push(`${this.env.now()} ${text}`)
  }
}

function describe(event: LayerEvent): string {
  if (event.type === 'lag') return `lag ${(event as LagEvent).ms}`
  if (event.type !== 'undeliverable') return event.type
  const { to, message, reason } = event as UndeliverableEvent
  return `undeliverable ${message.tag} to ${to}: ${reason}`
}
