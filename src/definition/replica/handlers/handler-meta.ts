import { types } from 'node:util';
import type { Stamp } from '../../../storage/library-format.ts';
import type { CallMeta } from '../../base/call-meta.ts';
import type { copyData } from '../../base/data.ts';
import type { Origin } from '../../base/origin.ts';
import { invalidDelay, invalidValue } from '../../base/refusals.ts';
import { describeTimestamp, looksLikeTimestamp, type Slips } from '../../base/slips.ts';
import type { HandlerMeta } from '../../declaration/meta.ts';
import type { StreamDeclaration } from '../../declaration/tables.ts';
import { KEY_BYTES_MAX } from '../../tables/sort-key.ts';

export type AnyHandlerMeta = HandlerMeta<string, Record<string, StreamDeclaration<unknown>>>;

const DELAY_MS_MAX = 2 ** 51;

/** Returns the name of the node's timer for a handler and an id. @throws TypeError or CommandRefused. */
export function timerNameOf(isTimer: (name: string) => boolean, timer: string, id: string): string {
  if (!isTimer(timer)) throw new TypeError(`the timer ${String(timer)} is not declared in \`timers\``);
  return detached(`${timer}:${checkedText(id, `${timer}.id`)}`);
}

/** Returns the handler and the id in the name of a timer of the node. */
export function parseTimerName(name: string): readonly [timer: string, id: string] {
  const colon = name.indexOf(':');
  return [name.slice(0, colon), name.slice(colon + 1)];
}

/**
 * Returns the one `HandlerMeta` of a state machine. Its getters read the call in progress, so a command
 * allocates nothing for it, and derives a seed only if it reads one.
 *
 * An invalid value is refused, because every replica gets the same one. An undeclared name is an error,
 * because other replicas may run code that declares it.
 */
export function handlerMeta(
  current: () => CallMeta,
  origin: () => Origin,
  token: () => number,
  isTimer: (name: string) => boolean,
  slips: Slips,
  copyEvent: typeof copyData,
): AnyHandlerMeta {
  const nameOf = (timer: string, id: string): string => timerNameOf(isTimer, timer, id);
  const onTimestamp = (timer: string, { setDate }: CallMeta): void => {
    if (setDate === undefined) slips.onTimestamp(timer);
    else
      throw new TypeError(
        `${describeTimestamp(timer)}. To wait for that moment, pass \`new Date(timestamp)\``,
      );
  };
  const meta: Omit<AnyHandlerMeta, 'token' | 'lease'> = {
    get index() {
      return current().index;
    },
    get version() {
      return current().version as number;
    },
    get time() {
      return current().time;
    },
    get caller() {
      return origin().caller ?? null;
    },
    get user() {
      return origin().user ?? null;
    },
    get stamp() {
      const stamp = current().stamp as Stamp;
      return {
        get time() {
          return stamp.time;
        },
        get seed() {
          return stamp.seed;
        },
      };
    },
    timers: Object.freeze({
      set(timer: string, id: string, when: number | Date): void {
        const name = nameOf(timer, id);
        const meta = current();
        if (typeof when === 'number' && Math.abs(when) <= DELAY_MS_MAX) {
          if (looksLikeTimestamp(when)) onTimestamp(timer, meta);
          meta.timers.set(name, when);
        } else if (meta.setDate === undefined) throw invalidDelay(timer);
        else if (types.isDate(when) && !Number.isNaN(when.getTime())) meta.setDate(name, when.getTime());
        else throw invalidValue(`${timer}.delayMs`, 'must be a number of milliseconds, or a valid Date');
      },
      cancel: (timer: string, id: string): void => current().timers.cancel(nameOf(timer, id)),
    }),
    emit(stream, event, options) {
      const keys = options?.keys ?? [];
      if (!Array.isArray(keys)) throw invalidValue(`${stream}.keys`, 'must be a list');
      const kept = Array.from(keys, (key, at) => detached(checkedText(key, `${stream}.keys[${at}]`)));
      return current().emit(stream, copyEvent(event, stream), { keys: kept });
    },
  };
  // A replayed handler may copy its `meta`, and must get the same fields as it first did.
  Object.defineProperties(meta, { token: { get: token }, lease: { get: () => origin().lease ?? null } });
  return Object.freeze(meta as AnyHandlerMeta);
}

/**
 * Returns a flat copy of a string that the node will keep. The original can be a slice that keeps its whole command or
 * entry alive.
 */
export function detached(text: string): string {
  return Buffer.from(text).toString();
}

function checkedText(text: unknown, field: string): string {
  if (typeof text === 'string' && Buffer.byteLength(text) <= KEY_BYTES_MAX) return text;
  throw invalidValue(field, `must be a string of at most ${KEY_BYTES_MAX} bytes`);
}
