import type { QuorumMessage } from '../../../packages/hearsay/src/features/quorum/protocol/messages.ts'
import { type Machine, STORAGES } from '../../../packages/hearsay/src/features/quorum/protocol/roster.ts'
import { Narrator } from './narrator.ts'
import { type ScriptedMachine, ScriptedProcess, type Surroundings } from './scripted-process.ts'

/** Time advances in steps of this length, in milliseconds. Messages and writes take none. */
const TICK_MS = 100

/** How much a command prints while time passes. */
type Detail = 'nothing' | 'states' | 'messages'

/** Runs the quorum protocol by itself, one command at a time. See the README beside the protocol. */
export class ScriptedQuorum implements Surroundings {
  readonly processes: ScriptedProcess[] = []
  readonly #narrator = new Narrator(this.processes)
  /** The names on the far side of the partition. */
  #cutOff: ReadonlySet<string> = new Set()
  readonly #poweredOff = new Set<string>()
  readonly #delisted = new Set<string>()
  #detail: Detail = 'states'
  #output: string[] = []
  #now = 0

  /** Runs a command, and returns the lines that describe its effects. */
  run(line: string): string[] {
    const [command = '', ...args] = line.split(' ')
    const action = this.#commands[command]
    if (action === undefined) throw new Error(`unknown command "${command}"`)
    this.#output = []
    action(...args)
    return this.#output
  }

  isConnected(from: Machine, to: Machine): boolean {
    return this.#cutOff.has(from.name) === this.#cutOff.has(to.name) && !this.#poweredOff.has(to.name)
  }

  isListed({ name }: Machine): boolean {
    return !this.#delisted.has(name)
  }

  readonly #commands: Readonly<Record<string, (...args: string[]) => void>> = {
    start: (storage, ...names) => names.forEach((name) => this.#start(this.#newMachine(name, storage))),
    boot: (storage, name) => this.#boot(this.#newMachine(name, storage)),
    attach: (name) => this.#latest(name).attach(),
    open: (name) => this.#latest(name).open(),
    copy: (original, name) => {
      const { host, address } = this.#newMachine(name, 'disk')
      this.#start({ ...this.#latest(original).machine, name, host, address })
    },
    restart: (...names) => names.forEach((name) => this.#start(this.#latest(name).machine)),
    kill: (...names) => names.forEach((name) => (this.#latest(name).isRunning = false)),
    vanish: (...names) => {
      for (const name of names) {
        this.#latest(name).isRunning = false
        this.#poweredOff.add(name)
      }
    },
    leave: (name) => this.#latest(name).leave(),
    delist: (...names) => names.forEach((name) => this.#delisted.add(name)),
    cut: (...names) => (this.#cutOff = new Set(names)),
    heal: () => (this.#cutOff = new Set()),
    skip: (seconds) => this.#advance(seconds, 'nothing'),
    run: (seconds) => this.#advance(seconds, 'states'),
    watch: (seconds) => this.#advance(seconds, 'messages'),
    state: (...names) => {
      const processes = names.length > 0 ? names.map((name) => this.#latest(name)) : this.#running
      this.#output = processes.flatMap((process) => this.#narrator.stateOf(process))
    },
  }

  get #running(): ScriptedProcess[] {
    return this.processes.filter(({ isRunning }) => isRunning)
  }

  #latest(name: string): ScriptedProcess {
    const process = this.processes.findLast((one) => one.name === name)
    if (process === undefined) throw new Error(`${name} has never started`)
    return process
  }

  /** The id is the instance of its first process, as for a machine without a data directory. */
  #newMachine(name: string, storage: string): ScriptedMachine {
    if (!Object.hasOwn(STORAGES, storage)) throw new Error(`unknown storage "${storage}"`)
    const id = this.processes.length + 1
    const place = { name, host: `10.0.0.${id}`, address: `10.0.0.${id}:7946` }
    return { ...place, id, storage: STORAGES[storage as keyof typeof STORAGES], createdAt: id, isWitness: false }
  }

  #boot(machine: ScriptedMachine): ScriptedProcess {
    const process = new ScriptedProcess(machine, this.processes.length + 1, this.#now, this)
    this.processes.push(process)
    return process
  }

  #start(machine: ScriptedMachine): void {
    const process = this.#boot(machine)
    process.attach()
    process.open()
  }

  #advance(seconds: string, detail: Detail): void {
    this.#detail = detail
    const until = this.#now + Math.round(1000 * Number(seconds))
    while (this.#now < until) {
      for (const process of this.#running) process.detect()
      this.#settle()
      this.#now += TICK_MS
      for (const { env, layer } of this.#running) env.advance(layer, TICK_MS)
    }
    if (detail === 'nothing') for (const process of this.#running) this.#narrator.skipChangesOf(process)
  }

  /** Lets the processes work until none has anything left to do at this time. */
  #settle(): void {
    for (let isBusy = true; isBusy; ) isBusy = this.#running.map((process) => this.#step(process)).includes(true)
  }

  /** Fires a process's timers, completes its writes, and delivers its messages. Returns whether more may follow. */
  #step(process: ScriptedProcess): boolean {
    const { env, layer } = process
    if (!process.isRunning) return false
    env.advance(layer, 0)
    this.#narrate(process)
    const hasWritten = process.completeWrite()
    if (hasWritten) this.#narrate(process)
    const sent = env.takeSent()
    for (const { to, message } of sent) this.#deliver(process, to, message as QuorumMessage)
    layer.checkInvariants()
    env.takeEvents()
    const hasDeparted = process.isLeaving && this.#depart(process)
    return hasWritten || sent.length > 0 || hasDeparted
  }

  /** As a node does, a leaving process retires once it has no vote, and exits once the others know that. */
  #depart(process: ScriptedProcess): boolean {
    const { layer, machine } = process
    const isRetired = layer.phase === 'retired'
    if (isRetired ? !layer.isHeard : layer.ledger.mayVote(machine.id)) return false
    if (isRetired) process.isRunning = false
    else layer.retire(false)
    return true
  }

  #deliver(from: ScriptedProcess, peer: number, message: QuorumMessage): void {
    const to = this.processes.find((one) => one.peer === peer)
    if (to === undefined) return
    const arrives = to.isRunning && this.isConnected(from.machine, to.machine)
    const text = this.#detail === 'messages' ? this.#narrator.describe(message) : undefined
    if (text !== undefined) this.#print(`${from.name} → ${to.name}  ${text}${arrives ? '' : ' (lost)'}`)
    if (!arrives) return
    to.layer.onMessage(from.peer, message)
    this.#narrate(to)
  }

  #narrate(process: ScriptedProcess): void {
    const changes = this.#detail === 'nothing' ? undefined : this.#narrator.changesOf(process)
    if (changes !== undefined) this.#print(`${process.name}: ${changes}`)
  }

  #print(line: string): void {
    this.#output.push(`${(this.#now / 1000).toFixed(1).padStart(5)}  ${line}`)
  }
}
