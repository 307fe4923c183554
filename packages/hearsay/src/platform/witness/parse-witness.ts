import { badOption, unquote } from 'hearsay-common'
import { etcdRecord } from './etcd-record.ts'
import { ownPod } from './kubernetes-api.ts'
import { kubernetesRecord } from './kubernetes-record.ts'
import { postgresUrlRecord } from './postgres-url.ts'
import { DEFAULT_RECORD_NAME, type ServiceRecord } from './service-record.ts'

const FORMS = '"kubernetes", "kubernetes:NAME", a postgres:// URL, or "etcd:URL,URL"'

/**
 * Returns the record that a string in the option `witness` names. It opens no connection.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION`. The message never quotes the string, which may contain a password.
 */
export function parseWitness(setting: string): ServiceRecord {
  const text = unquote(setting)
  const [scheme = ''] = text.split(':', 1)
  const target = text.slice(scheme.length + 1)
  switch (scheme.toLowerCase()) {
    case 'kubernetes':
      return kubernetesRecord(text === scheme ? DEFAULT_RECORD_NAME : target, ownPod())
    case 'etcd':
      return etcdRecord(target)
    case 'postgres':
    case 'postgresql':
      if (target.startsWith('//')) return postgresUrlRecord(text)
  }
  const advice = text.includes('://') ? ': for another service, pass an object with read() and compareAndSet()' : ''
  throw badOption(`witness must be ${FORMS}${advice}`, 'witness')
}
