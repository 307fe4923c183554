import { ConfigError, parseOff, type SettingsMap, settingValue } from 'hearsay-common/settings'
import { DEFAULT_DNS_ADDRESS, DEFAULT_HTTP_ADDRESS } from '../default-address.ts'
import type { DnsOptions } from '../dns/dns-options.ts'
import { parseDuration } from 'hearsay-common'

/**
 * Reads the DNS settings. DNS is off by default if the HTTP address is customized. A custom address suggests that
 * several agents share the host, and they would compete for the DNS port.
 */
export function readDns(settings: SettingsMap): DnsOptions {
  const hasDefaultHttp = (settingValue(settings, 'http') ?? DEFAULT_HTTP_ADDRESS) === DEFAULT_HTTP_ADDRESS
  const address = settingValue<string>(settings, 'dns') ?? (hasDefaultHttp ? DEFAULT_DNS_ADDRESS : 'off')
  const seconds = (key: string, text = settingValue<string>(settings, key)): number | undefined => {
    const value = text === undefined ? undefined : parseDuration(text, 's')
    if (text === undefined || Number.isInteger(value)) return value
    throw new ConfigError(settings.get(key)?.origin ?? key, `"${text}" must be a whole number of seconds, such as 5s`)
  }
  const ttls = Object.entries(settingValue<Record<string, string>>(settings, 'dnsServiceTtl') ?? {})
  const rateLimit = settingValue<string>(settings, 'dnsRateLimit')
  return {
    address: parseOff(address),
    domain: settingValue(settings, 'dnsDomain'),
    serviceTtlSeconds: Object.fromEntries(ttls.map(([name, text]) => [name, seconds('dnsServiceTtl', text) as number])),
    nodeTtlSeconds: seconds('dnsNodeTtl'),
    negativeTtlSeconds: seconds('dnsNegativeTtl'),
    recursors: settingValue(settings, 'recursors'),
    onlyPassing: settingValue(settings, 'dnsOnlyPassing'),
    rateLimit: rateLimit === undefined ? undefined : Number(rateLimit),
  }
}
