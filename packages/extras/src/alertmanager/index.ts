/** A plugin that replicates the state of an Alertmanager cluster. This module also loads in a browser. */
import { checkOptions, HearsayError } from 'hearsay/core'
import type { Plugin } from 'hearsay/plugin-api'
import { Alertmanager } from './alertmanager.ts'

export type * from './alertmanager-api.ts'
export type { Alertmanager } from './alertmanager.ts'
export type { MatcherOperator, SilenceMatcher } from './protocol/codec/silence.ts'

/** Options for {@link alertmanager}. */
export interface AlertmanagerOptions {
  /**
   * The file that keeps the state through a restart. Default: a file in the node's `dataDir`. Without either, the state
   * is kept only in memory.
   */
  readonly path?: string | undefined
}

/** The API that {@link alertmanager} adds to a node. */
export interface AlertmanagerApi {
  /** The cluster's Alertmanager silences and notification log. */
  readonly alertmanager: Alertmanager
}

/**
 * Adds `node.alertmanager`, which replicates the silences and the notification log of an Alertmanager cluster. The
 * node's dialect must be `alertmanager`. Otherwise, creating the node fails with `ERR_BAD_OPTION`. It fails with
 * `ERR_CORRUPT`, `ERR_UNSUPPORTED` or `ERR_FILE` if the saved state cannot be read.
 *
 * @example
 * const node = await createNode({ dialect: 'alertmanager', plugins: [alertmanager()], bind: '127.0.0.1:9095' })
 * console.log(node.alertmanager.silences())
 */
export function alertmanager(options: AlertmanagerOptions = {}): Plugin<AlertmanagerApi> {
  checkOptions(options, { path: 'string' })
  if (options.path === '') throw new HearsayError('ERR_BAD_OPTION', 'path must be the path of a file')
  return {
    name: 'alertmanager',
    setup(context) {
      if (context.settings.dialect !== 'alertmanager')
        throw new HearsayError('ERR_BAD_OPTION', "the alertmanager plugin needs the option dialect: 'alertmanager'")
      const { dataDir } = context.settings
      const path = options.path ?? (dataDir === undefined ? undefined : `${dataDir}/.alertmanager`)
      return { alertmanager: new Alertmanager(context, path && context.host.files.resolve(path)) }
    },
  }
}
