import { emitKeypressEvents } from 'node:readline'
import type { DemoServices } from './demo-services.ts'
import type { LocalAgent } from './local-agent.ts'
import type { LocalCluster } from './local-cluster.ts'

/** A key press, as reported by readline. */
export interface Key {
  readonly name?: string | undefined
  readonly sequence?: string | undefined
  readonly ctrl?: boolean | undefined
}

/** Maps key presses to actions on a local cluster. */
export class KeyboardControls {
  readonly #cluster: LocalCluster
  readonly #services: DemoServices
  readonly #quit: () => void
  #selected = 0

  constructor(cluster: LocalCluster, services: DemoServices, quit: () => void) {
    this.#cluster = cluster
    this.#services = services
    this.#quit = quit
  }

  /** The index of the selected agent. */
  get selected(): number {
    return this.#selected
  }

  onKey({ name, sequence = '', ctrl = false }: Key): void {
    const count = this.#cluster.agents.length
    if (name === 'q' || (ctrl && name === 'c')) this.#quit()
    else if (name === 'up') this.#selected = (this.#selected + count - 1) % count
    else if (name === 'down') this.#selected = (this.#selected + 1) % count
    else if (/^[1-9]$/.test(sequence)) this.#selected = Math.min(count, Number(sequence)) - 1
    else void this.#act(name ?? '').catch((error: unknown) => this.#cluster.reportProblem('the action failed', error))
  }

  async #act(name: string): Promise<void> {
    const agent = this.#cluster.agents[this.#selected] as LocalAgent
    if (name === 'k') await this.#cluster.kill(agent)
    else if (name === 'p') this.#cluster.pause(agent)
    else if (name === 'c') this.#cluster.resume(agent)
    else if (name === 'r') await this.#cluster.restart(agent)
    else if (name === 'f') this.#services.toggleFailure(agent)
    else if (name === 'e') await this.#cluster.sendEvent(agent)
  }
}

/** Reads key presses from the terminal. Returns a function that stops reading. */
export function readKeys(onKey: (key: Key) => void): () => void {
  const { stdin } = process
  const listener = (_text: string | undefined, key: Key): void => onKey(key)
  emitKeypressEvents(stdin)
  stdin.setRawMode(true)
  stdin.on('keypress', listener)
  stdin.resume()
  return () => {
    stdin.off('keypress', listener)
    stdin.setRawMode(false)
    stdin.pause()
  }
}
