import type { Observation } from '../../../../../src/node/base/observation.ts';
import type { RaftState } from '../../../../../src/raft/state.ts';
import { deserializeError, type SerializedError, serializeError } from '../ipc/serialized-error.ts';

/**
 * The fields of the Raft state that are recorded after each step of a replica's Raft core. They are the ones
 * that the cluster-wide checkers read.
 */
const RECORDED_FIELDS = [
  'self',
  'role',
  'hardState',
  'commitIndex',
  'appliedIndex',
  'now',
  'clockAnomalies',
  'options',
  'leaseForfeited',
  'stall',
] as const satisfies readonly (keyof RaftState)[];

/**
 * An event observed in a replica, converted to plain data that can be written to a file or sent to another
 * process.
 */
export type RecordedObservation =
  | Exclude<Observation, { readonly kind: 'step' | 'write-failed' | 'stopped' }>
  | { readonly kind: 'step'; readonly state: object }
  | { readonly kind: 'write-failed' | 'stopped'; readonly error: SerializedError | null };

export function toRecorded(observation: Observation): RecordedObservation {
  switch (observation.kind) {
    case 'step':
      return { kind: 'step', state: recordedFieldsOf(observation.state) };
    case 'write-failed':
    case 'stopped': {
      const { kind, error } = observation;
      return { kind, error: error === null ? null : serializeError(error) };
    }
    default:
      return observation;
  }
}

export function fromRecorded(record: RecordedObservation): Observation {
  switch (record.kind) {
    case 'step':
      return { kind: 'step', state: new Proxy(record.state, rejectUnrecordedFields) as RaftState };
    case 'write-failed':
    case 'stopped':
      return { kind: record.kind, error: record.error === null ? null : deserializeError(record.error) };
    default:
      return record;
  }
}

function recordedFieldsOf(state: RaftState): object {
  const fields = Object.fromEntries(RECORDED_FIELDS.map((name) => [name, state[name]]));
  const { configurations, commitIndex, unissued, options, progress } = state;
  const committed = configurations.findLastIndex(({ index }) => index <= commitIndex);
  return {
    ...fields,
    // Record the last committed configuration as well as the later ones: a leader can commit entries under
    // one configuration and append the next configuration in the same step.
    configurations: configurations.slice(Math.max(committed, 0)),
    unissued: unissued !== null,
    progress:
      options.clockDriftMaxRatio === null
        ? []
        : progress.map(({ member, promisedUntil }) => ({ member, promisedUntil })),
  };
}

/**
 * A proxy handler for a recorded Raft state that throws when a checker reads a field that was not recorded.
 * The checker would otherwise see `undefined` and silently pass.
 */
const rejectUnrecordedFields: ProxyHandler<object> = {
  get(state, name) {
    if (typeof name === 'string' && !(name in state))
      throw new Error(
        `a checker read the field ${name} of the Raft state, which is not recorded: add it to RECORDED_FIELDS`,
      );
    return Reflect.get(state, name);
  },
};
