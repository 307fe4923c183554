import { readFile, statfs } from 'node:fs/promises'

/** The magic numbers of overlayfs, which is a container's own file system, and of tmpfs. */
const EPHEMERAL_TYPES: readonly number[] = [0x794c_7630, 0x0102_1994]

/** Returns whether a folder ends with its container: it is on no volume, or on an `emptyDir` of Kubernetes. */
export async function isEphemeral(folder: string): Promise<boolean> {
  if (process.platform !== 'linux') return false
  if (EPHEMERAL_TYPES.includes((await statfs(folder)).type)) return true
  const table = await readFile('/proc/self/mountinfo', 'utf8').catch(() => '')
  const mounts = table.split('\n').map((line) => line.split(' ').slice(3, 5))
  const around = mounts.filter(([, target = '']) => `${folder}/`.startsWith(`${target}/`))
  const [[source = ''] = []] = around.sort(([, a = ''], [, b = '']) => b.length - a.length)
  return source.includes('/kubernetes.io~empty-dir/')
}
