import { errorMessage } from 'hearsay-common'
import type { StrongStoreOptions } from '../strong/options.ts'
import { coerceSettings } from './coerce-settings.ts'
import { ConfigError } from './config-error.ts'
import { readConfiguredFile } from './read-file.ts'
import type { SettingsMap } from './values.ts'

const ETCD_SETTINGS = { prefix: '', user: '', passwordFile: '', ca: '', cert: '', key: '' }

/** Reads the settings `strongStore` and `etcd`. @throws {ConfigError} */
export function readStrongStore(settings: SettingsMap): StrongStoreOptions | undefined {
  const store = settings.get('strongStore')
  const etcd = settings.get('etcd')
  const [, kind, target = ''] = /^(embedded|etcd):(.+)$/.exec((store?.value ?? '') as string) ?? []
  if (store !== undefined && kind === undefined)
    throw new ConfigError(store.origin, 'the strong store must be embedded:NODE or etcd:URL,URL')
  if (etcd !== undefined && kind !== 'etcd')
    throw new ConfigError(etcd.origin, 'etcd settings need --strong-store etcd:URL,URL')
  if (kind !== 'etcd') return kind === undefined ? undefined : { embedded: target }
  const { prefix, user, passwordFile, ...tls } = (coerceSettings(etcd, ETCD_SETTINGS) ?? {}) as Record<string, string>
  const options = { endpoints: target.split(','), prefix, user, tls: Object.keys(tls).length > 0 ? tls : undefined }
  try {
    return { etcd: { ...options, password: passwordFile && readConfiguredFile(passwordFile).replace(/\r?\n$/, '') } }
  } catch (error) {
    throw new ConfigError(etcd?.origin ?? '', `the password file cannot be read: ${errorMessage(error)}`)
  }
}
