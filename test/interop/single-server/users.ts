import { setTimeout as sleep } from 'node:timers/promises'
import { waitUntil } from '../../support/wait-until.ts'
import { type Address, call } from './client.ts'

const BROWSERS = 20
const WRITERS = 4

interface User {
  readonly name: string
  readonly cookie: string
  /** `unknown` after a logout that was not acknowledged, which may or may not have taken effect. */
  state: 'in' | 'out' | 'unknown'
}

/** The result of reading every session. */
export interface Census {
  readonly sessions: number
  readonly lost: number
  readonly logouts: number
  readonly undone: number
}

/** The users of an application, with every login and logout that it has acknowledged. */
export class Users {
  /** The number of logouts that did not find an acknowledged session. */
  missed = 0
  readonly #users: User[] = []
  #bulk = 0
  #nextId = 0
  #writes = 0

  /** The cookie of a user who is logged in. */
  get cookie(): string {
    return this.#users.findLast(({ state }) => state === 'in')?.cookie ?? ''
  }

  /** Logs some browsers in and one out, and saves `bulk` further sessions directly in the store. */
  async populate(address: Address, bulk: number): Promise<void> {
    for (let i = 0; i <= BROWSERS; i++) await this.logIn(address)
    await this.logOut(address)
    await call(address, `POST /bulk/${bulk}`)
    this.#bulk = bulk
  }

  async logIn(address: Address, maxAgeMs?: number): Promise<User> {
    const name = `u${this.#nextId++}`
    const { cookie } = await call(address, `POST /login/${name}?maxAge=${maxAgeMs ?? ''}`)
    const user: User = { name, cookie, state: 'in' }
    this.#users.push(user)
    this.#writes++
    return user
  }

  /** Logs out the user who has been logged in for longest, so that old copies of the session exist. */
  async logOut(address: Address): Promise<void> {
    const user = this.#users.find(({ state }) => state === 'in')
    if (user === undefined) return
    user.state = 'unknown'
    const answer = await call(address, 'POST /logout', user.cookie).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ECONNREFUSED') user.state = 'in' // no server has seen the request
      throw error
    })
    if (answer.user === user.name) user.state = 'out'
    else this.missed++
    this.#writes++
  }

  /**
   * Runs an action while users log in and out at all addresses. Requests may fail meanwhile.
   * @param isBusy - Whether the users never pause, so that the action always interrupts some writes.
   */
  async during(addresses: readonly Address[], action: () => Promise<unknown>, isBusy = false): Promise<void> {
    const end = new AbortController()
    const write = async (_: unknown, writer: number): Promise<void> => {
      for (let turn = writer; !end.signal.aborted; turn++) {
        const address = addresses[turn % addresses.length] as Address
        const request: Promise<unknown> = turn % 5 < 3 ? this.logIn(address) : this.logOut(address)
        await request.then(
          () => sleep(isBusy ? 0 : 100),
          () => sleep(100),
        )
      }
    }
    const minWrites = this.#writes + WRITERS * (isBusy ? 10 : 2)
    const writers = Array.from({ length: WRITERS }, write)
    try {
      await waitUntil('users log in and out', () => this.#writes >= minWrites, { everyMs: 1 })
      await action()
    } finally {
      end.abort()
      await Promise.all(writers)
    }
  }

  /** Reads every session and every logout. Do not call it inside {@link during}. */
  async count(address: Address): Promise<Census> {
    const { kept = 0, undone = 0 } = await call(address, `GET /bulk/${this.#bulk}`)
    const census = { sessions: this.#bulk, lost: this.#bulk - kept, logouts: this.#bulk / 10, undone }
    const queue = this.#users.filter(({ state }) => state !== 'unknown').values()
    const read = async (): Promise<void> => {
      for (const { name, cookie, state } of queue) {
        const { user } = await call(address, 'GET /user', cookie)
        census[state === 'in' ? 'sessions' : 'logouts']++
        if (state === 'in' && user !== name) census.lost++
        if (state === 'out' && user !== undefined) census.undone++
      }
    }
    await Promise.all(Array.from({ length: 8 }, read))
    return census
  }
}
