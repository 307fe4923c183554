import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import { expect, onTestFinished, test } from 'vitest'
import { createAgent } from '../agent.ts'

const CHROMIUM = 'Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36'
const FIREFOX = 'Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0'
const POWERSHELL = 'Mozilla/5.0 (Windows NT 10.0; Microsoft Windows 10.0.19045; en-US) PowerShell/7.4.0'

// regression: web-page-gets-loopback-rights
test.each(['0.0.0.0', '[::ffff:7f00:1]', '[::]', 'consul'])('a web page has no rights through %s', async (host) => {
  const acl = { openLoopback: true, hosts: ['consul'] }
  const agent = await createAgent({ bind: '127.0.0.1:0', http: '127.0.0.1:0', acl })
  onTestFinished(() => agent.close())
  const status = async (client: string, more = {}): Promise<number | undefined> => {
    const headers = { host, 'user-agent': client, ...more }
    const request = get(`http://${agent.httpAddress}/v1/agent/checks`, { headers, agent: false })
    return ((await once(request, 'response')) as [IncomingMessage])[0].resume().statusCode
  }
  expect([await status(CHROMIUM), await status(FIREFOX)]).toEqual([403, 403])
  expect([await status('curl/8.5.0'), await status(POWERSHELL)]).toEqual([200, 200])
  expect(await status(CHROMIUM, { 'x-consul-token': agent.token })).toBe(200)
  expect(await status(CHROMIUM, { host: 'localhost', 'sec-fetch-site': 'none' })).toBe(200)
})
