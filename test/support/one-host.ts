import { onTestFinished, vi } from 'vitest'
import { AddressBook } from '../../packages/hearsay/src/core/address-book.ts'

/** Makes the virtual machines of the current test count as one host, on which a refused connection proves an exit. */
export function useOneHost(): void {
  const spy = vi.spyOn(AddressBook.prototype, 'isSameHost').mockReturnValue(true)
  onTestFinished(() => spy.mockRestore())
}
