import { betterAuth } from 'better-auth'
import { memoryAdapter } from 'better-auth/adapters/memory'
import { afterAll, expect, it } from 'vitest'
import { createNode } from '../../index.ts'
import { shardedMap } from '../../plugins.ts'
import { type AuthStorage, hearsayStorage } from './index.ts'

const ORIGIN = 'http://localhost:3000'
const PASSWORD = 'correct horse'

const a = await createNode({ bind: '127.0.0.1:0', plugins: [shardedMap()] })
const b = await createNode({ bind: '127.0.0.1:0', join: a.address, plugins: [shardedMap()] })
await Promise.all([a.shardedMap('auth').ready(), b.shardedMap('auth').ready()])
afterAll(() => Promise.all([a.close(), b.close()]))

const database = memoryAdapter({ user: [], account: [] })
const onA = serve(hearsayStorage(a.shardedMap('auth')))
const onB = serve(hearsayStorage(b.shardedMap('auth')))
let clients = 0

/** Returns a function that sends a request to a Better Auth server. With a body, the request is a POST. */
function serve(secondaryStorage: AuthStorage) {
  const auth = betterAuth({
    baseURL: ORIGIN,
    secret: 'a secret of this test that has over 32 characters',
    database,
    secondaryStorage,
    emailAndPassword: {
      enabled: true,
      password: { hash: async (password) => password, verify: async ({ hash, password }) => hash === password },
    },
    rateLimit: { enabled: true, customRules: { '/sign-in/email': { window: 3600, max: 3 } } },
    logger: { disabled: true },
  })
  return (path: string, cookie = '', body?: object, address = `10.0.0.${++clients}`): Promise<Response> => {
    const headers = { cookie, origin: ORIGIN, 'content-type': 'application/json', 'x-forwarded-for': address }
    const post = body && { method: 'POST', body: JSON.stringify(body) }
    return auth.handler(new Request(`${ORIGIN}/api/auth/${path}`, { headers, ...post }))
  }
}

async function signUp(email: string): Promise<string> {
  return cookieOf(await onA('sign-up/email', '', { email, password: PASSWORD, name: 'Asha' }))
}

function cookieOf(response: Response): string {
  expect(response.status).toBe(200)
  return response.headers.getSetCookie()[0]?.split(';')[0] ?? ''
}

async function emailOf(cookie: string): Promise<(string | undefined)[]> {
  const sessions = await Promise.all([onA, onB].map(async (send) => (await send('get-session', cookie)).json()))
  return sessions.map((session) => (session as { user: { email: string } } | null)?.user.email)
}

it('signs in on one node, lists the sessions on the other, and signs out of both', async () => {
  const email = 'asha@example.com'
  const first = await signUp(email)
  const second = cookieOf(await onB('sign-in/email', '', { email, password: PASSWORD }))
  expect(await emailOf(second)).toEqual([email, email])
  expect(await (await onA('list-sessions', second)).json()).toHaveLength(2)
  await onA('sign-out', second, {})
  expect([await emailOf(first), await emailOf(second)]).toEqual([
    [email, email],
    [undefined, undefined],
  ])
  await onB('revoke-sessions', first, {})
  expect(await emailOf(first)).toEqual([undefined, undefined])
})

it('keeps a user signed out if a request was rewriting the session during the sign-out', async () => {
  const cookie = await signUp('bela@example.com')
  const storage = hearsayStorage(a.shardedMap('auth'))
  let signOuts = 0
  const slowly = serve({
    ...storage,
    async set(key, value, ttl) {
      if (cookie.includes(key) && (await onB('sign-out', cookie, {})).ok) signOuts++
      await storage.set(key, value, ttl)
    },
  })
  await slowly('update-user', cookie, { name: 'Bela' })
  expect(signOuts).toBeGreaterThan(0)
  expect(await emailOf(cookie)).toEqual([undefined, undefined])
})

it('lets exactly three guesses pass, across both nodes', async () => {
  const guess = { email: 'nobody@example.com', password: 'wrong guess' }
  const guesses = Array.from({ length: 20 }, (_, i) =>
    (i % 2 === 0 ? onA : onB)('sign-in/email', '', guess, '10.1.0.1'),
  )
  const statuses = (await Promise.all(guesses)).map(({ status }) => status).sort((x, y) => x - y)
  expect(statuses).toEqual([...Array(3).fill(401), ...Array(17).fill(429)])
})

it.for(['before', 'after'])('signs out a restored device, if the user asks for that %s the restore', async (when) => {
  const [lost, next] = [a.shardedMap(`lost ${when}`), a.shardedMap(`next ${when}`)]
  const [onLost, onNext] = [serve(hearsayStorage(lost)), serve(hearsayStorage(next))]
  const account = { email: `restored-${when}@example.com`, password: PASSWORD }
  const stolen = cookieOf(await onLost('sign-up/email', '', { ...account, name: 'Asha' }))
  const other = cookieOf(
    await onLost('sign-up/email', '', { ...account, email: `other-${when}@example.com`, name: 'Bo' }),
  )
  const chunks: Uint8Array[] = []
  await lost.backup((chunk) => chunks.push(chunk))
  const restore = () => next.restore(() => chunks, { fromMap: lost.name })
  const current = cookieOf(await onNext('sign-in/email', '', account))
  if (when === 'after') await restore()
  expect((await onNext('revoke-other-sessions', current, {})).status).toBe(200)
  if (when === 'before') await restore()
  const sessions = await Promise.all(
    [stolen, current, other].map(async (one) => (await onNext('get-session', one)).json()),
  )
  expect(sessions.map(Boolean)).toEqual([false, true, true])
})
