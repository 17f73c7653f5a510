import { useState } from 'preact/hooks';
import { formatCount } from '../../../../src/tooling/quantities.ts';
import type { Action, Advised, Preview } from '../protocol.ts';
import { useErrand } from './calls.ts';
import { Command, Dialog, Loaded, Notice, Prose, Table } from './parts.tsx';

const VERBS = { retry: 'Retry', delete: 'Delete', stop: 'Stop', pause: 'Pause', resume: 'Resume' };

export type OnAction = (action: Action) => void;

export function ActionButton({
  action,
  onAction,
  label,
}: {
  action: Action;
  onAction: OnAction;
  label?: string;
}) {
  return (
    <button
      type="button"
      class={label ? undefined : 'small'}
      aria-label={label ?? titleOf(action)}
      onClick={() => onAction(action)}
    >
      {label ?? VERBS[action.action]}
    </button>
  );
}

function titleOf({ action, queue, taskGroup, id }: Action): string {
  if (id !== undefined) return `${VERBS[action]} the task ${id}`;
  if (action === 'retry' || action === 'delete') return `${VERBS[action]} dead tasks of ${queue}`;
  return `${VERBS[action]} the ${taskGroup === undefined ? `queue ${queue}` : `group ${taskGroup} of ${queue}`}`;
}

/** Shows what an action will do, and takes it once the operator confirms. */
export function ActionDialog({
  action,
  refusal,
  onClose,
}: {
  action: Action;
  refusal: Advised | null;
  onClose: () => void;
}) {
  const [confirmed, setConfirmed] = useState<Action | null>(null);
  const preview = useErrand('preview', action);
  const outcome = useErrand('act', confirmed);
  const canConfirm = confirmed === null && refusal === null && Boolean(preview.result?.command);
  const isRunning = confirmed !== null && outcome.result === undefined && outcome.failure === undefined;
  const button = (
    <button
      type="button"
      class={action.action === 'delete' || action.action === 'stop' ? 'main danger' : 'main'}
      onClick={() => setConfirmed({ ...action, confirm: preview.result?.confirm })}
    >
      {VERBS[action.action]}
    </button>
  );
  return (
    <Dialog
      title={titleOf(action)}
      onClose={onClose}
      closing={isRunning ? 'Interrupt' : canConfirm ? 'Cancel' : 'Close'}
      action={canConfirm && button}
    >
      {confirmed === null ? (
        <Loaded known={preview}>{(result) => <Expected {...result} />}</Loaded>
      ) : (
        <div role="status">
          <Loaded known={outcome}>
            {([message = '', ...rest]) => <Notice tone="good" message={message} advice={rest.join(' ')} />}
          </Loaded>
        </div>
      )}
      {preview.result?.command && outcome.result === undefined && <Command text={preview.result.command} />}
      {refusal && <Notice tone="info" {...refusal} />}
    </Dialog>
  );
}

function Expected({ lines, errors }: Preview) {
  return (
    <>
      {lines.map((line) => (
        <p key={line}>
          <Prose text={line} />
        </p>
      ))}
      {errors.length > 0 && (
        <Table
          lines={errors}
          keyOf={({ error }) => error}
          columns={[
            { title: 'Most frequent errors', kind: 'wide', cell: ({ error }) => error },
            { title: 'Tasks', kind: 'number', cell: ({ count }) => formatCount(count) },
            { title: 'Such as', cell: ({ id }) => id },
          ]}
        />
      )}
    </>
  );
}
