import { type CodecOption, createNode } from 'hearsay'
import { encodeStructured } from 'hearsay/plugin-api'
import { store as storePlugin } from 'hearsay/plugins'
import type { Page, Route } from 'playwright-core'
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import type { Agent, AgentOptions } from '../../packages/agent/src/index.ts'
import { fetchApi } from '../support/fetch-api.ts'
import { waitUntil } from '../support/wait-until.ts'
import { auditPage } from './browser.ts'
import { openDashboard, startAgents } from './dashboard-agents.ts'
import { sharedBrowser } from './shared-browser.ts'

const SOON = { timeout: 30_000 }
const STRONG = { strongStore: { embedded: 'n1' } }

const browser = await sharedBrowser()
let page: Page

beforeEach(async () => {
  page = await browser.newPage()
  return async () => {
    await page.context().close()
    expect(browser.problems.splice(0).filter((text) => !text.includes('Failed to load resource'))).toEqual([])
  }
})

const button = (name: string) => page.getByRole('button', { name, exact: true })
const see = (text: string | RegExp) => page.getByText(text).filter({ visible: true }).first().waitFor()
const editor = () => page.getByLabel('New value')
const hex = (value: Uint8Array | string | undefined) => Buffer.from(value ?? 'missing').toString('hex')

async function confirm(name: string): Promise<void> {
  await button(name).first().click()
  await page.getByRole('dialog').getByRole('button', { name }).click()
}

async function save(): Promise<void> {
  await confirm('Save')
  await button('Edit').waitFor()
}

async function startAgent(options: AgentOptions = {}): Promise<Agent> {
  const agents = await startAgents(1, options)
  onTestFinished(() => agents[Symbol.asyncDispose]())
  return agents[0]
}

async function startApp(agent: Agent) {
  const app = await createNode({ name: 'app', bind: '127.0.0.1:0', join: agent.node.address, plugins: [storePlugin()] })
  onTestFinished(() => app.close())
  await waitUntil('the application has joined', () => agent.node.member('app') !== undefined)
  return app
}

/** Starts an agent, and an application that opens the store `s` with a codec. `store` has the encoded values. */
async function startStore(codec: CodecOption) {
  const agent = await startAgent()
  const app = await startApp(agent)
  const typed = await app.store('s', { codec: codec as 'json' })
  return { agent, app, typed, store: await agent.store('s') }
}

function consul({ httpAddress, token }: Agent, path: string, body?: Uint8Array | string): Promise<Response> {
  const init = body === undefined ? {} : { method: 'PUT', body: Buffer.from(body) }
  return fetch(`http://${httpAddress}/v1/kv/${path}`, { ...init, headers: { 'x-consul-token': token } })
}

async function openKey(key: string): Promise<void> {
  await page.getByLabel('Key to open or create').fill(key)
  await button('Open').click()
  await page.getByRole('heading', { name: key, exact: true }).waitFor()
}

/** Holds back the page's requests for a route. The returned function releases them. */
async function hold(pattern: string, method = 'GET'): Promise<() => void> {
  const { promise, resolve } = Promise.withResolvers<void>()
  const delay = async (route: Route): Promise<void> => {
    if (route.request().method() === method) await promise
    await route.fallback().catch(() => {}) // the page has aborted the request
  }
  await page.route(pattern, delay)
  return resolve
}

type Values = Readonly<Record<string, Uint8Array | string>>

const TEXTS: Values = {
  empty: '',
  spaces: '\n\t a \u00a0\u2028e\u0301😀\n\n',
  bom: '\ufeffname',
  crlf: 'a\r\nb\r\n',
}
const NOT_TEXTS: Values = {
  mixed: 'a\r\nb\n',
  cr: 'a\rb',
  latin1: Uint8Array.of(0x63, 0xe9),
  surrogate: Uint8Array.of(0xed, 0xa0, 0x80),
  nul: 'a\0b',
  'like-structured': encodeStructured({ a: 1 }),
}
const structured = (values: object): Values =>
  Object.fromEntries(Object.entries(values).map(([key, value]) => [key, encodeStructured(value)]))

/**
 * Checks that the `readOnly` values cannot be edited, and that saving keeps each `editable` one. The page skips a write
 * that changes nothing, so each value is saved once more with a space at its end.
 */
async function expectRoundTrips(
  { editable, readOnly, suffix = ' ' }: { editable: Values; readOnly: Values; suffix?: string },
  write: (key: string, value: Uint8Array | string) => Promise<unknown>,
  read: (key: string) => Promise<Uint8Array | undefined> | Uint8Array | undefined,
): Promise<void> {
  for (const [key, value] of Object.entries({ ...editable, ...readOnly })) {
    await write(key, value)
    await openKey(key)
    expect([key, await button('Edit').isEnabled()]).toEqual([key, key in editable])
    if (!(key in editable)) continue
    await button('Edit').click()
    await save()
    expect([key, hex(await read(key))]).toEqual([key, hex(value)])
    await button('Edit').click()
    await editor().press('Control+End')
    await editor().press('Space')
    await save()
    expect([key, hex(await read(key))]).toEqual([key, hex(value) + hex(suffix)])
  }
}

describe('opening and saving a value keeps its bytes', () => {
  const custom = { encode: String, decode: String }
  it.each([
    ['bytes', 'bytes', { editable: TEXTS, readOnly: NOT_TEXTS }],
    ['text', 'text', { editable: TEXTS, readOnly: NOT_TEXTS }],
    ['a custom one', custom, { editable: TEXTS, readOnly: NOT_TEXTS }],
    [
      'json',
      'json',
      {
        editable: { exact: '{"b":12345678901234567890, "2":1.0,"1":"\\u00e9","b":1e999}', crlf: '[\r\n1\r\n]' },
        readOnly: { latin1: Uint8Array.of(0x22, 0xe9, 0x22) },
      },
    ],
    [
      'structured',
      'structured',
      {
        suffix: '',
        editable: structured({
          object: { b: [1, -2.5, null, true], a: { text: 'x\r\n\0\ud800', large: 2 ** 64 } },
          string: '\ufeff12',
          nothing: null,
          proto: JSON.parse('{"__proto__":1}') as unknown,
        }),
        readOnly: structured({
          date: { at: new Date(0) },
          'date-like-text': new Date(Buffer.from('AAAAAAAA').readDoubleBE()),
          map: new Map([[1, 2]]),
          bigint: 2n ** 70n,
          zero: -0,
          nan: [Number.NaN],
          missing: { a: undefined },
          buffer: Buffer.from('text'),
        }),
      },
    ],
  ] as const)('in a store with the codec %s', async (_, codec, values) => {
    const { agent, store } = await startStore(codec)
    await openDashboard(page, agent, 'stores/s')
    await expectRoundTrips(
      values,
      (key, value) => store.set(key, value),
      (key) => store.get(key)?.value,
    )
  })

  it.each([
    ['gossip', {}],
    ['strong', STRONG],
  ])('and its flags, in the %s KV store', async (_, options) => {
    const agent = await startAgent(options)
    const flags = '18446744073709551615'
    await openDashboard(page, agent, 'kv')
    await expectRoundTrips(
      { editable: TEXTS, readOnly: { ...NOT_TEXTS, long: 'x'.repeat(65_537) } },
      (key, value) => consul(agent, `${key}?flags=${flags}`, value),
      async (key) => {
        expect(await (await consul(agent, key)).text()).toContain(flags)
        return (await consul(agent, `${key}?raw`)).bytes()
      },
    )
  })

  it('and its expiry', async () => {
    const { agent, store } = await startStore('text')
    await store.set('k', 'old', { ttlMs: 3_600_000 })
    const { expiresAt = 0 } = store.get('k') ?? {}
    await openDashboard(page, agent, 'stores/s?key=k')
    await button('Edit').click()
    await save()
    expect(store.get('k')?.expiresAt).toBe(expiresAt)
    await button('Edit').click()
    await editor().fill('new')
    await save()
    expect(store.get('k')?.text).toBe('new')
    expect(Math.abs((store.get('k')?.expiresAt ?? 0) - expiresAt)).toBeLessThan(60_000)
  })

  it('if the application stops during the edit, and is read-only from then on', async () => {
    const { agent, app, store } = await startStore('structured')
    await store.set('k', encodeStructured({ a: 1 }))
    await openDashboard(page, agent, 'stores/s?key=k')
    await button('Edit').click()
    await editor().fill('{"a": 2}')
    await app.leave()
    await page.reload()
    await save()
    expect(hex(store.get('k')?.value)).toBe(hex(encodeStructured({ a: 2 })))
    await see('no running application names its codec')
    expect(await button('Edit').isDisabled()).toBe(true)
  })
})

describe.each(['json', 'structured'] as const)('with the codec %s', (codec) => {
  it('a store refuses text that is not JSON, and the application reads what is saved', async () => {
    const { agent, store, typed } = await startStore(codec)
    await openDashboard(page, agent, 'stores/s?key=k')
    await button('Create').click()
    for (const text of codec === 'json' ? ['{on: true}'] : ['{on: true}', '[12345678901234567890]']) {
      await editor().fill(text)
      await confirm('Save')
      await see(`The codec is ${codec}: pass JSON`)
      await button('Cancel').click()
    }
    expect(store.get('k')).toBeUndefined()
    await editor().fill('{"on": true}')
    await save()
    await expect.poll(() => typed.get('k')?.value, SOON).toEqual({ on: true })
  })

  it('Publish sends only what the subscriber can decode', async () => {
    const agent = await startAgent()
    const received: unknown[] = []
    const topic = (await startApp(agent)).topic('t', { codec })
    await topic
      .on('message', ({ value }) => received.push(value))
      .on('gap', (gap) => received.push(gap))
      .ready()
    await openDashboard(page, agent, 'topics/t')
    await page.getByLabel('Payload').fill('hello')
    await button('Publish').click()
    await see(`The codec is ${codec}: pass JSON`)
    await page.getByLabel('Payload').fill('{"id": 7}')
    await button('Publish').click()
    await expect.poll(() => received, SOON).toEqual([{ id: 7 }])
  })
})

describe('the editor', () => {
  it('writes nothing while the only member that knows the codec does not answer', async () => {
    const { agent, store, typed } = await startStore('structured')
    await waitUntil('the application is a peer', () => agent.node.stores()[0]?.peers.includes('app') === true)
    await page.route('**/cluster-stores?*', (route) => route.fulfill({ json: { stores: [], silent: ['app'] } }))
    await openDashboard(page, agent, 'stores/s?key=k')
    await button('Create').click()
    await editor().fill('7')
    await confirm('Save')
    await see('app has not said which codec it uses')
    expect(store.get('k')).toBeUndefined()
    await page.unrouteAll()
    await page.reload()
    await save()
    await expect.poll(() => typed.get('k')?.value, SOON).toBe(7)
  })

  it('keeps typed text after going back, reloading or opening a folder, until the user signs out', async () => {
    const agent = await startAgent()
    await consul(agent, 'folder/x', '1')
    await consul(agent, 'k', 'old')
    const questions: string[] = []
    page.on('dialog', (dialog) => {
      questions.push(dialog.type())
      void dialog.accept()
    })
    await openDashboard(page, agent, 'kv')
    await openKey('k')
    await button('Edit').click()
    await editor().fill('typed')
    const leave = [
      () =>
        page
          .goBack()
          .then(() => see('Select a key'))
          .then(() => page.goForward()),
      () => page.reload(),
      () =>
        page
          .getByRole('link', { name: 'folder/' })
          .click()
          .then(() => openKey('k')),
    ]
    for (const step of leave) {
      await step()
      expect(await editor().inputValue()).toBe('typed')
    }
    await openDashboard(page, agent, 'topics/t')
    await page.getByLabel('Payload').fill('typed too')
    await page.reload()
    expect(await page.getByLabel('Payload').inputValue()).toBe('typed too')
    await button('Sign out').click()
    await page.getByRole('heading', { name: 'Sign in' }).waitFor()
    expect(questions.at(-1)).toBe('confirm')
    expect(await page.evaluate(() => JSON.stringify(sessionStorage))).not.toContain('typed')
  })

  it('starts with the new value when Edit follows Save at once', async () => {
    const agent = await startAgent()
    await consul(agent, 'k', 'old')
    await openDashboard(page, agent, 'kv?key=k')
    await button('Edit').click()
    await editor().fill('new')
    // Runs before any further response can arrive.
    await page.evaluate(() => {
      new MutationObserver((_, observer) => {
        const edit = [...document.querySelectorAll('button')].find(({ textContent }) => textContent === 'Edit')
        if (edit === undefined) return
        observer.disconnect()
        document.body.dataset['clicked'] = ''
        edit.click()
      }).observe(document.body, { subtree: true, childList: true, characterData: true })
    })
    await confirm('Save')
    await page.locator('body[data-clicked]').waitFor()
    expect(await editor().inputValue()).toBe('new')
  })

  it.each([
    ['a store', {}, 'stores/s'],
    ['the gossip KV store', {}, 'kv'],
    ['the strong KV store', STRONG, 'kv'],
  ])('shows both values if another client has saved first, in %s', async (_, options, screen) => {
    const agent = await startAgent(options)
    const store = await agent.store('s')
    const write = (value: string) => (screen === 'kv' ? consul(agent, 'k', value) : store.set('k', value))
    const read = async () => (screen === 'kv' ? (await consul(agent, 'k?raw')).text() : store.get('k')?.text)
    await write('old')
    await openDashboard(page, agent, `${screen}?key=k`)
    await button('Edit').click()
    await editor().fill('mine')
    await button('Save').click()
    await write('theirs')
    await page.getByRole('dialog').getByRole('button', { name: 'Save' }).click()
    await page.getByRole('dialog').waitFor({ state: 'hidden' })
    expect(await read()).toBe('theirs')
    expect(await page.getByRole('group', { name: 'Value', exact: true }).innerText()).toBe('theirs')
    expect(await editor().inputValue()).toBe('mine')
    expect(await auditPage(page)).toEqual([])
    await save()
    expect(await read()).toBe('mine')

    await button('Delete').click()
    await write('newer')
    await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click()
    await see('Another client has just changed this key')
    expect(await read()).toBe('newer')
  })

  it('keeps the focus near after Open, Create, Edit, Save, Delete and Publish', async () => {
    const agent = await startAgent()
    const focused = () =>
      page.evaluate(() => {
        const { tagName, ariaLabel, textContent } = document.activeElement ?? document.body
        return tagName === 'BUTTON' ? textContent : (ariaLabel ?? tagName)
      })
    const press = async (keys: string, expected: string): Promise<void> => {
      for (const key of keys.split(' ')) await page.keyboard.press(key)
      await expect.poll(focused, SOON).toBe(expected)
    }
    await openDashboard(page, agent, 'kv')
    await page.getByLabel('Key to open or create').fill('k')
    await page.keyboard.press('Enter')
    await button('Create').waitFor()
    await press('Tab Tab', 'Create')
    await press('Enter', 'TEXTAREA')
    await press('1 Tab Enter Tab Enter', 'Edit')
    await press('Enter', 'TEXTAREA')
    await press('Tab Tab Enter', 'Edit')
    await press('Tab Enter Tab Enter', 'Create')

    await openDashboard(page, agent, 'topics')
    await page.getByLabel('Topic name').focus()
    await press('t Enter', 'MAIN')
    await page.getByLabel('Payload').focus()
    await press('1 Tab Enter', 'Publish')
    await see('Sent to')
    expect(await focused()).toBe('Publish')
  })
})

describe('the dashboard', () => {
  it('publishes one message for a double click', async () => {
    const agent = await startAgent()
    const received: string[] = []
    agent.node.topic('t').on('message', ({ text }) => received.push(text))
    await openDashboard(page, agent, 'topics/t')
    await page.getByLabel('Payload').fill('once')
    await button('Publish').click()
    await see('Sent to')
    await button('Publish').hover()
    await page.mouse.down({ clickCount: 2 }) // the second half of a double click, after a fast response
    await page.mouse.up({ clickCount: 2 })
    await see('Sent to')
    await page.getByLabel('Payload').fill('last')
    await button('Publish').click()
    await waitUntil('the last message has arrived', () => received.includes('last'))
    expect(received).toEqual(['once', 'last'])
  })

  it('ends the full session too when a read-only tab signs out', async () => {
    const agent = await startAgent()
    const tokenOf = async (route: string): Promise<string> =>
      ((await (await fetchApi(agent, route, { method: 'POST' })).json()) as { token: string }).token
    const full = { httpAddress: agent.httpAddress, token: await tokenOf('session') }
    await using first = await openDashboard(await page.context().newPage(), full)
    await openDashboard(page, { ...full, token: await tokenOf('read-only-token') })
    await first.getByText('Read-only token').waitFor()
    await page.reload()
    await button('Sign out').click()
    await first.getByRole('heading', { name: 'Sign in' }).waitFor()
    await expect.poll(async () => (await fetchApi(full, 'feed')).status, SOON).toBe(401)
  })

  it('says that signing out has failed, and can try again', async () => {
    const agent = await startAgent()
    const { token } = (await (await fetchApi(agent, 'session', { method: 'POST' })).json()) as { token: string }
    const session = { httpAddress: agent.httpAddress, token }
    await openDashboard(page, session)
    await page.route('**/v1/**', (route) => route.abort())
    await button('Sign out').click()
    await see('Signing out has failed.')
    await page.unrouteAll()
    await page.getByRole('heading', { name: 'Sign in' }).waitFor()
    expect(await auditPage(page)).toEqual([])
    await button('Try again').click()
    await page.getByText('Signing out has failed.').waitFor({ state: 'hidden' })
    expect((await fetchApi(session, 'feed')).status).toBe(401)
  })

  it('accepts the whole address as a token, and counts the services', async () => {
    const agent = await startAgent({ token: 'a+permanent/token&of=the#agent' })
    for (const name of ['web', 'db']) agent.node.catalog.register({ name })
    const address = `http://${agent.httpAddress}/ui/`
    await page.goto(address)
    await page.getByLabel('Token').fill(` ${address}#token=${encodeURIComponent('a+permanent/token&of=the#agent')} `)
    await page.keyboard.press('Enter')
    await see('2 services')
    expect(await auditPage(page)).toEqual([])
  })

  it('returns to a filtered list and to a running tail', async () => {
    const agent = await startAgent()
    const topic = agent.node.topic('orders')
    for (const one of [topic, agent.node.topic('other')]) await one.publish('before')
    const isTailing = () => agent.node.stats().broadcasts?.subscriptions === 1
    await openDashboard(page, agent, 'topics')
    await page.getByLabel('Filter topics').fill('ord')
    await page.getByRole('link', { name: 'orders' }).click()
    await button('Start tail').click()
    await waitUntil('the tail has subscribed', isTailing)
    await page.getByRole('link', { name: (await topic.publish('first')).id }).click()
    await waitUntil('the tail has unsubscribed', () => !isTailing())
    await page.goBack()
    await Promise.all(['first', 'Paused while another screen was open', 'Stop tail'].map(see))
    await waitUntil('the tail has resumed', isTailing)
    await topic.publish('second')
    await page.getByRole('list', { name: 'Messages' }).getByText('second').waitFor()
    await page.goBack()
    expect(await page.getByLabel('Filter topics').inputValue()).toBe('ord')
    expect(await page.getByRole('table', { name: 'Topics' }).getByRole('link').allInnerTexts()).toEqual(['orders'])
  })

  it('shows one state for a member while the explanation of its failure is under way', async () => {
    await using agents = await startAgents(2, { swim: { probeIntervalMs: 500, probeTimeoutMs: 400 } })
    await openDashboard(page, agents[0], 'members/n2')
    await see('n2 is alive')
    const release = await hold('**/why?*')
    await agents[1]?.close()
    await page.locator('.details').getByText('failed').waitFor()
    expect(await page.getByRole('main').innerText()).not.toContain('n2 is alive')
    await see('The status of n2 is failed.')
    release()
    await page.getByText('Asking the other members').waitFor({ state: 'hidden' })
  })

  it('shows the same times when a spread is reloaded', async () => {
    await using agents = await startAgents(3)
    await openDashboard(page, agents[0], 'spread')
    await button('Send a test message').click()
    const times = async (): Promise<string> => {
      await see('3 of 3 members')
      return page.getByRole('table', { name: 'Arrivals' }).innerText()
    }
    const first = (await times()).match(/[\d.]+ m?s/g)
    expect(first?.length).toBeGreaterThan(2)
    await page.reload()
    expect((await times()).match(/[\d.]+ m?s/g)).toEqual(first)
  })
})
