import { HearsayError } from 'hearsay'
import { checkOptions, TIMEOUT, withDefaults } from 'hearsay-common'
import { DNS_LABEL } from './objects.ts'

/** The agent's Kubernetes settings. All agents in one Kubernetes cluster need the same values. */
export interface KubernetesOptions {
  /**
   * Whether to export Kubernetes Services to the catalog. Only Services with the annotation `hearsay/export: "true"`
   * are exported. Default: `false`.
   */
  readonly export?: boolean | undefined
  /**
   * Whether to create Kubernetes Services from the catalog. The agent imports every Service that was exported by a
   * Kubernetes cluster. It also imports every catalog service with the tag `kubernetes-import`. Default: `false`.
   */
  readonly import?: boolean | undefined
  /**
   * The path of a kubeconfig file. The agent uses the file's current context. Without this option, the agent uses the
   * pod's service account.
   */
  readonly kubeconfig?: string | undefined
  /** The namespace into which non-Kubernetes services are imported. Default: `'default'`. */
  readonly namespace?: string | undefined
  /**
   * How long the agent keeps using imported endpoints after it loses sync with their source, in milliseconds. Default:
   * 300,000.
   */
  readonly expireAfterMs?: number | undefined
}

/** {@link KubernetesOptions} with all defaults applied. */
export type KubernetesSettings = { readonly [K in keyof KubernetesOptions]-?: NonNullable<KubernetesOptions[K]> }

/** The defaults of {@link KubernetesOptions}. */
export const KUBERNETES_DEFAULTS: KubernetesSettings = {
  export: false,
  import: false,
  kubeconfig: '',
  namespace: 'default',
  expireAfterMs: 300_000,
}

/** Validates the options and fills in the defaults. @throws {HearsayError} `ERR_BAD_OPTION` */
export function checkKubernetes(options: KubernetesOptions): KubernetesSettings {
  checkOptions(options, {
    export: 'boolean',
    import: 'boolean',
    kubeconfig: 'string',
    namespace: 'string',
    expireAfterMs: TIMEOUT,
  })
  const settings = withDefaults(KUBERNETES_DEFAULTS, options)
  if (settings.expireAfterMs < 1000)
    throw invalid(`expireAfterMs is ${settings.expireAfterMs}, but must be at least 1000`)
  if (!DNS_LABEL.test(settings.namespace)) throw invalid(`"${settings.namespace}" is not the name of a namespace`)
  if (!settings.export && !settings.import) throw invalid('set export or import to true, or both')
  return settings
}

function invalid(message: string): HearsayError {
  return new HearsayError('ERR_BAD_OPTION', `invalid option "kubernetes": ${message}`)
}
