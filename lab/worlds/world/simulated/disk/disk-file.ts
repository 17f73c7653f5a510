import type { DiskFile } from '../../../../../src/platform/disk.ts';
import type { SimulatedProcess } from '../engine/process.ts';
import type { SimulatedRandom } from '../engine/random.ts';
import { type DeviceOperation, deviceError, READ, type SimulatedDevice, SYNC, WRITE } from './device.ts';
import { type FileContent, roundDownToSector } from './file-content.ts';

/**
 * Opens a file for one process. As in POSIX, the handle keeps working after the file is removed or renamed.
 */
export function openFile(
  device: SimulatedDevice,
  process: SimulatedProcess,
  path: string,
  content: FileContent,
  onSync: () => void,
): DiskFile {
  let open = true;
  const labels = {
    read: `${process.name} read '${path}'`,
    write: `${process.name} write '${path}'`,
    sync: `${process.name} sync '${path}'`,
    close: `${process.name} close '${path}'`,
  };
  const submit = <T>(operation: DeviceOperation<T>): Promise<T> =>
    open ? device.submit(process, operation) : Promise.reject(deviceError('EBADF', operation.label));
  /** Returns how many bytes of a write fit on the device. Overwriting existing bytes needs no free space. */
  const bytesThatFit = (offset: number, length: number): number =>
    Math.min(length, Math.max(0, content.size - offset) + device.freeBytes);
  /**
   * Submits a write to the device. `at` returns the write's offset and is called only when the write
   * completes, so concurrent appends land in the order they complete.
   */
  const write = (at: () => number, data: Uint8Array): Promise<void> =>
    submit({
      kinds: WRITE,
      label: labels.write,
      apply: () => {
        device.simulation.recordBytes(data);
        const offset = at();
        const fits = bytesThatFit(offset, data.length);
        const hasSpace = device.fits(data.length - Math.max(0, content.size - offset));
        // Copy the data with `Buffer.from`, which allocates from a shared pool. A separate allocation would
        // cost more than the rest of a small write.
        content.write(offset, Buffer.from(data.subarray(0, fits)));
        if (!hasSpace) throw deviceError('ENOSPC', labels.write);
      },
      interrupt: (_by, random) => {
        const offset = at();
        const written = Math.min(interruptedLength(data.length, random), bytesThatFit(offset, data.length));
        const length = roundDownToSector({ offset, length: written }, content.size);
        if (length > 0) content.write(offset, Buffer.from(data.subarray(0, length)));
      },
    });
  return {
    size: () => submit({ kinds: READ, label: labels.read, apply: () => content.size }),
    read: async (offset, length) => {
      checkPosition(offset, 'offset');
      checkPosition(length, 'length');
      const apply = (): Uint8Array => {
        if (content.isUnreadable) throw deviceError('EIO', labels.read);
        return content.read(offset, length);
      };
      return submit({ kinds: READ, label: labels.read, apply });
    },
    append: (data) => write(() => content.size, data),
    write: async (offset, data) => {
      checkPosition(offset, 'offset');
      await write(() => offset, data);
    },
    truncate: async (length) => {
      checkPosition(length, 'length');
      await submit({
        kinds: WRITE,
        label: labels.write,
        apply: () => {
          if (!device.fits(length - content.size)) throw deviceError('ENOSPC', labels.write);
          content.truncate(length);
        },
        interrupt: (_by, random) => {
          if (random.chance(500)) content.truncate(length);
        },
      });
    },
    sync: () => {
      // fdatasync covers the writes that completed before the call. Writes that complete during it may not be
      // covered.
      const upToChange = content.lastChange;
      onSync();
      return submit({
        kinds: SYNC,
        label: labels.sync,
        apply: () => content.sync(upToChange),
        interrupt: (by, random) => {
          if (by === 'failed') content.failSync(upToChange, random);
          else if (random.chance(500)) content.sync(upToChange);
        },
      });
    },
    close: () => {
      const closed = submit({ kinds: READ, label: labels.close, apply: () => undefined });
      open = false;
      return closed;
    },
  };
}

/** Chooses how many bytes of an interrupted write are applied: all, none, or a prefix. */
function interruptedLength(length: number, random: SimulatedRandom): number {
  const variant = random.integer(0, 3);
  if (variant === 0) return 0;
  return variant === 1 ? length : random.integer(0, length + 1);
}

function checkPosition(value: number, what: string): void {
  if (!Number.isSafeInteger(value) || value < 0) {
    throw new RangeError(`a file's ${what} must be a non-negative integer, got ${value}`);
  }
}

/** Wraps a file so that every modifying call rejects, as it does on a file that was opened read-only. */
export function readOnlyFile(file: DiskFile, path: string): DiskFile {
  const refuse = (): Promise<never> =>
    Promise.reject(deviceError('EBADF', `write '${path}', opened for reading`));
  return { ...file, append: refuse, write: refuse, truncate: refuse };
}
