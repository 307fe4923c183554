import { checkRun, encodeRun } from 'hearsay-lab/internal'
import type { Report } from '../verify/check.ts'
import { auditPage, type Browser } from './browser.ts'
import { fragmentOf, PlaygroundPage } from './playground-page.ts'
import { runIn } from './playground-replay.ts'

/** Four nodes lie at the top, on the right, at the bottom and on the left of the picture. */
const FOUR = checkRun({ protocol: 'swim', nodes: 4 })

/** Partitions and selections work with the mouse and with the keyboard alone, and the setup restarts the run. */
export async function useTheControls(app: PlaygroundPage, report: Report): Promise<void> {
  const { page } = app
  const expectLast = async (expected: object): Promise<void> => {
    await app.moment()
    const last = JSON.stringify(runIn(await app.copyLink()).actions.at(-1))
    report.expect(last === JSON.stringify({ at: 100, ...expected }), `the last action is ${last}`)
  }
  await app.show(FOUR, 100)
  await app.click('Draw a partition')
  const canvas = page.getByRole('application')
  const { x, y, width, height } = (await canvas.boundingBox()) ?? { x: 0, y: 0, width: 0, height: 0 }
  await page.mouse.move(x + 0.6 * width, y + 5)
  await page.mouse.down()
  for (const [right, down] of [
    [0.99, 0.01],
    [0.99, 0.99],
    [0.6, 0.99],
  ] as const)
    await page.mouse.move(x + right * width, y + down * height)
  await page.mouse.up()
  await expectLast({ kind: 'partition', groups: [[1]] })

  await canvas.press('ArrowLeft')
  await app.button('Cut off').press('Enter')
  await expectLast({ kind: 'partition', groups: [[1], [3]] })
  await app.button('Heal').press('Enter')
  await expectLast({ kind: 'heal' })
  await canvas.click({ position: { x: width / 2, y: height - 34 } })
  await app.click('Lie: accuse peers')
  await expectLast({ kind: 'liar', nodes: [2], lie: 'accuse' })
  await page.getByLabel('See what n2 sees').check()
  await page.getByRole('columnheader', { name: 'Opinion of n2' }).waitFor()

  await page.getByLabel('Seed').fill('7')
  await page.getByLabel('Seed').press('Enter')
  await page.getByRole('checkbox', { name: /^Lifeguard/ }).uncheck()
  await page.getByRole('spinbutton', { name: 'Nodes', exact: true }).fill('9999')
  await page.getByRole('spinbutton', { name: 'Nodes', exact: true }).press('Enter')
  const { seed, settings, nodes, actions } = runIn(await app.copyLink())
  report.expect(
    seed === 7 && settings['lifeguard'] === false && nodes === 4 && actions.length === 4,
    `the setup gave ${JSON.stringify({ seed, settings, nodes, actions })}`,
  )
  await page.getByRole('spinbutton', { name: 'Nodes', exact: true }).fill('2')
  await page.getByRole('spinbutton', { name: 'Nodes', exact: true }).press('Enter')
  const kept = runIn(await app.copyLink()).actions.map((action) => ('groups' in action ? action.groups : action.kind))
  report.expect(JSON.stringify(kept) === '[[[1]],[[1]],"heal"]', `two nodes kept the actions ${JSON.stringify(kept)}`)

  await app.follow(`#/?run=${encodeRun({ ...FOUR, durationMs: 663 })}`)
  report.expect((await app.moment()).nowMs === 663, 'an exported run does not open at its end')
  await app.click('Play')
  await app.reach(1000)
}

/** A copy is confirmed for two seconds, also if the previous one is still being confirmed. */
export async function copyTwice(app: PlaygroundPage, report: Report): Promise<void> {
  const shownMs = await app.button('Copy link').evaluate(async (button: HTMLElement) => {
    const nextLabel = () =>
      new Promise((resolve) => new MutationObserver(resolve).observe(button, { characterData: true, subtree: true }))
    button.click()
    await nextLabel()
    await new Promise((resolve) => setTimeout(resolve, 500))
    const copiedAt = performance.now()
    button.click()
    do await nextLabel()
    while (button.textContent !== 'Copy link')
    return performance.now() - copiedAt
  })
  report.expect(shownMs > 1900, `a second copy was confirmed for only ${Math.round(shownMs)} ms`)
}

/** With reduced motion nothing moves by itself. A tap selects a node. */
export async function visitOnAPhone(browser: Browser, url: string, report: Report): Promise<void> {
  const phone = { viewport: { width: 360, height: 740 }, hasTouch: true, reducedMotion: 'reduce' } as const
  await using app = await PlaygroundPage.open(browser, url, { ...phone, manualScreen: true })
  const before = await app.moment()
  const waiting = await app.page.evaluate(async () => (await probe.settle(0), await probe.settle(100), probe.waiting()))
  report.expect(waiting === 0 && (await app.moment()).nowMs === before.nowMs, 'the page moves despite reduced motion')
  await app.page.getByRole('application').tap({ position: { x: 100, y: 100 } })
  report.expect((await app.page.getByLabel('Selected node').inputValue()) !== '0', 'a tap did not select a node')
}

/** A damaged or hostile link gives a message as text, and the default run. */
export async function openBadLinks(app: PlaygroundPage, report: Report): Promise<void> {
  const altered = (changes: object): string => `#/?run=${encodeRun({ ...FOUR, ...changes })}`
  const links = [
    [fragmentOf(FOUR, 0).slice(0, 50), 'incomplete or damaged'],
    ['#/?run=%E0%A4%A', 'incomplete or damaged'],
    [`#/?run=${'A'.repeat(300_000)}`, 'is longer than'],
    [altered({ protocol: '<img src=x onerror=alert(1)>' }), '<img src=x'],
    [altered({ nodes: 1e9 }), 'nodes'],
    [altered({ actions: [{ at: 0, kind: 'crash', nodes: [4] }] }), 'actions[0].nodes[0]'],
    [`${altered({})}&at=NaN`, 'at: is not a time'],
  ] as const
  for (const [fragment, expected] of links) {
    await app.follow(fragment)
    const message = await app.page.getByRole('alert').innerText()
    const title = await app.page.locator('h1').innerText()
    report.expect(message.includes(expected) && title === 'Rumor spreading', `${fragment.slice(0, 60)}: ${message}`)
  }
  await app.reach(1500)
}

/** A long seek shows its progress and can be cancelled, and so can a start. A failure of the worker is shown. */
export async function interruptTheWorker(browser: Browser, url: string, report: Report): Promise<void> {
  const long = fragmentOf(
    { protocol: 'rumor', nodes: 5000, settings: { mode: 'pull', fanout: 8, roundMs: 200 } },
    600_000,
  )
  await using app = await PlaygroundPage.open(browser, url + long)
  const { page } = app
  await page.getByRole('progressbar', { name: 'Going to 600.000 s' }).and(page.locator('[value]')).waitFor()
  await app.click('Cancel')
  const { nowMs } = await app.moment()
  report.expect(nowMs > 0 && nowMs < 600_000, `a cancelled seek ended at ${nowMs} ms`)

  await page
    .workers()
    .at(-1)
    ?.evaluate(() => void Promise.reject(new Error('out of order')))
  await page.getByRole('alert').getByText('The simulation failed: out of order.').waitFor()
  await page.route('**/simulation-worker.js', (route) => route.fulfill({ contentType: 'text/javascript', body: '' }))
  await app.follow(fragmentOf(FOUR, 0))
  await page.getByRole('progressbar', { name: 'Starting 4 nodes' }).waitFor()
  await app.button('Cancel').click()
  await page.getByRole('alert').getByText('The start was cancelled').waitFor()
  await page.route('**/simulation-worker.js', (route) => route.fulfill({ contentType: 'text/javascript', body: '}' }))
  await app.button('Start again').click()
  await page.getByRole('alert').getByText('The simulation failed').waitFor()
  await page.unrouteAll()
  await app.button('Start again').click()
  await app.reach(1)
  // The browser also logs the rejection.
  const unexpected = browser.problems.splice(0).filter((problem) => !problem.includes('out of order'))
  browser.problems.push(...unexpected)
}

/** Audits each view of the page. */
export async function auditViews(app: PlaygroundPage, report: Report): Promise<void> {
  const actions = [
    { at: 500, kind: 'partition', groups: [[4, 5]] },
    { at: 1000, kind: 'publish', node: 0 },
  ] as const
  await app.show({ protocol: 'topics', nodes: 6, actions }, 9000)
  for (const view of ['Nodes', 'Actions', 'View matrix', 'Latest message', 'Export']) {
    await app.click(view)
    const findings = await auditPage(app.page)
    report.expect(findings.length === 0, `${view}: ${findings.join('\n')}`)
  }
  await app.click('Close', 'Nodes')
}

/** The delayed update of the address does not undo a click whose `hashchange` event is still on its way. */
export async function followALinkAsTheAddressChanges(app: PlaygroundPage): Promise<void> {
  const { page } = app
  await page.evaluate(() => {
    const schedule = setTimeout
    const afterClick = (callback: () => void) => () => {
      document.querySelector<HTMLElement>('a[href="#/tour"]')?.click()
      callback()
    }
    Reflect.set(globalThis, 'setTimeout', (callback: () => void, ms: number) =>
      schedule(ms === 200 ? afterClick(callback) : callback, ms),
    )
  })
  await app.follow(fragmentOf(FOUR, 700))
  await page.getByLabel('Stop', { exact: true }).waitFor()
}
