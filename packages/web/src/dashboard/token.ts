import { signal } from '@preact/signals'

/** The storage key for the token. The key includes the URL path, because agents behind one proxy share an origin. */
const KEY = `hearsay-token:${location.pathname}`
const otherTabs = new BroadcastChannel(KEY)

/** The session token, or `''`. It is kept until the tab closes. */
export const token = signal(withStorage((storage) => storage.getItem(KEY)) ?? '')

otherTabs.addEventListener('message', ({ data }: MessageEvent<unknown>) => {
  if (typeof data === 'string') keep(data)
  else if (token.value !== '') send(token.value)
})

/** Sets the token in all browser tabs that show this dashboard. */
export function setToken(value: string): void {
  keep(value)
  send(value)
}

/** Asks the other tabs to send their token. */
export function askOtherTabs(): void {
  send(null)
}

function keep(value: string): void {
  token.value = value
  withStorage((storage) => storage.setItem(KEY, value))
}

/** Sends the token to the other tabs. Sending `null` asks those tabs to send their token to this one. */
const send: (message: string | null) => void = otherTabs.postMessage.bind(otherTabs)

function withStorage<T>(use: (storage: Storage) => T): T | undefined {
  try {
    return use(sessionStorage)
  } catch {
    return undefined // the browser blocks site data, so the token lasts until the page reloads
  }
}
