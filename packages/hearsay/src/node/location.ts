import { badOption } from 'hearsay-common'
import type { MemberLocation } from '../core/ports.ts'

/** The location of a member that has neither a region nor a zone. */
export const NO_LOCATION: MemberLocation = Object.freeze({ region: '', zone: '' })

/**
 * Matches a valid region or zone name. It allows the same characters and length as the value of a Kubernetes label,
 * such as `topology.kubernetes.io/zone`.
 */
const LOCATION_NAME = /^[\w.-]{0,63}$/

/** Returns whether a string is valid as a region or a zone. The empty string means that it is not set. */
export function isLocationName(name: string): boolean {
  return LOCATION_NAME.test(name)
}

/** @throws {HearsayError} `ERR_BAD_OPTION` */
export function checkLocation(region = '', zone = ''): MemberLocation {
  const location = { region, zone }
  for (const [option, name] of Object.entries(location)) {
    if (isLocationName(name)) continue
    const rule = 'at most 63 letters, digits, ".", "_" or "-", such as "eu-west-1"'
    throw badOption(`${option} is ${JSON.stringify(name)}, but must be ${rule}`)
  }
  return Object.freeze(location)
}
