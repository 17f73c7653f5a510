import { TEMPORAL_CLOCKS, temporalNow } from '../../../support/temporal-now.ts';
import { ClockFile } from '../../../worlds/world/processes/faults/machine-clock.ts';

const REREAD_AFTER_MS = 2;

/** Adds the machine's offsets to this thread's `Date`, `Temporal.Now` and `performance.now`, for the application and Kontiki alike. */
export function skewClocks(path: string): void {
  const file = new ClockFile(path, 'r');
  const [realNow, realDate] = [performance.now.bind(performance), Date.now];
  let readAtMs = Number.NEGATIVE_INFINITY;
  let offsets = { monotonicMs: 0, wallMs: 0 };
  const currentOffsets = (): typeof offsets => {
    if (realNow() - readAtMs > REREAD_AFTER_MS) {
      const { localMs, trueMs, wallOffsetMs } = file.read();
      const monotonicMs = Math.round(localMs - trueMs);
      [readAtMs, offsets] = [realNow(), { monotonicMs, wallMs: monotonicMs + wallOffsetMs }];
    }
    return offsets;
  };
  performance.now = () => realNow() + currentOffsets().monotonicMs;
  Date.now = () => realDate() + currentOffsets().wallMs;
  globalThis.Date = new Proxy(Date, {
    apply: () => String(new Date()),
    construct: (target, args, subclass) =>
      Reflect.construct(target, args.length === 0 ? [Date.now()] : args, subclass),
  });
  // Serializers compare a value's constructor with `Date`.
  Date.prototype.constructor = Date;
  for (const name of TEMPORAL_CLOCKS)
    Reflect.set(Temporal.Now, name, (zone?: Temporal.TimeZoneLike) => temporalNow(name, Date.now(), zone));
}
