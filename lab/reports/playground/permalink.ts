import type { NodeId } from '../../../src/raft/identity.ts';
import type { Action } from './action.ts';
import { type Moment, type RecordedAction, Run } from './run.ts';
import { REPLICAS_MAX, type Setup } from './world.ts';

/**
 * Encodes a moment of a run as a short, readable URL fragment. It holds the cluster size and seed, each
 * action so far (below, `crash-n1` after 40 steps at 812 ms), and the current step and time.
 *
 *     5.7_crash-n1.40.812_propose-n2.90.2034_at.104.2100
 */
export function encodeLink(
  setup: Setup,
  actions: readonly RecordedAction[],
  { steps, atMs }: Moment,
): string {
  const past = actions.filter(({ after }) => after < steps);
  return [
    `${setup.replicas}.${setup.seed}`,
    ...past.map(({ after, atMs: at, action }) => `${encodeAction(action)}.${after}.${at}`),
    `at.${steps}.${atMs}`,
  ].join('_');
}

/** Replays the run that a URL fragment describes. Returns null if the fragment is invalid. */
export function decodeLink(link: string): Run | null {
  const [first = '', ...rest] = link.split('_');
  const setup = /^([3-7])\.(\d{1,9})$/.exec(first);
  if (setup === null) return null;
  const actions: RecordedAction[] = [];
  let moment: Moment | null = null;
  for (const part of rest) {
    const [, token = '', after, atMs] = /^([a-z0-9-]+)\.(\d{1,6})\.(\d{1,9})$/.exec(part) ?? [];
    if (moment !== null || after === undefined) return null;
    if (token === 'at') {
      moment = { steps: Number(after), atMs: Number(atMs) };
      continue;
    }
    const action = decodeAction(token);
    if (action === null) return null;
    actions.push({ after: Number(after), atMs: Number(atMs), action });
  }
  if (moment === null) return null;
  const run = new Run({ replicas: Number(setup[1]), seed: Number(setup[2]) }, actions);
  run.goTo(moment.steps);
  run.advanceTo(moment.atMs);
  return run;
}

function encodeAction(action: Action): string {
  if ('between' in action) return `${action.kind}-${action.between.join('-')}`;
  if ('message' in action) return `${action.kind}-${action.message}`;
  return `${action.kind}-${'to' in action ? action.to : action.id}`;
}

function decodeAction(token: string): Action | null {
  const [, kind, first = '', second] = /^([a-z-]+?)-(n?\d{1,7})(?:-(n\d))?$/.exec(token) ?? [];
  switch (kind) {
    case 'propose':
    case 'hand-over':
      return isReplica(first) ? { kind, to: first } : null;
    case 'crash':
    case 'restart':
    case 'cut-off':
    case 'reconnect':
    case 'add':
    case 'remove':
      return isReplica(first) ? { kind, id: first } : null;
    case 'cut':
    case 'mend':
      return isReplica(first) && isReplica(second) ? { kind, between: [first, second] } : null;
    case 'drop':
    case 'hold':
    case 'release':
      return /^\d+$/.test(first) ? { kind, message: Number(first) } : null;
    default:
      return null;
  }
}

function isReplica(id: string | undefined): id is NodeId {
  return id !== undefined && /^n[1-9]$/.test(id) && Number(id.slice(1)) <= REPLICAS_MAX;
}
