// The elements that all views share.
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { printable } from '../../../../src/platform/printable.ts';
import { formatCounted } from '../../../../src/tooling/quantities.ts';
import type { Advised, Page, Progress, Value } from '../protocol.ts';
import { currentAddress, linkWith } from './address.ts';
import type { Known } from './calls.ts';

export type Tone = 'good' | 'warn' | 'bad' | 'info';

interface Parent {
  readonly children?: ComponentChildren;
}

/** Each tone has a shape of its own, so that no meaning rests on colour. */
const SHAPES = {
  good: ['M8 .5a7.5 7.5 0 100 15 7.5 7.5 0 000-15', 'M4.7 8.2l2.3 2.3 4.3-4.7'],
  warn: ['M7.1 1.3a1 1 0 011.8 0l6.9 12.2a1 1 0 01-.9 1.5H1.1a1 1 0 01-.9-1.5z', 'M8 5.8v3.7m0 2.7v.1'],
  bad: ['M4.9.5h6.2l4.4 4.4v6.2l-4.4 4.4H4.9L.5 11.1V4.9z', 'M5.5 5.5l5 5m0-5l-5 5'],
  info: ['M4 1h8a3 3 0 013 3v8a3 3 0 01-3 3H4a3 3 0 01-3-3V4a3 3 0 013-3', 'M8 7.5v4M8 4.6v.1'],
};

export function Icon({ tone }: { tone: Tone }) {
  return (
    <svg class={`icon ${tone}`} viewBox="0 0 16 16" aria-hidden="true">
      <path d={SHAPES[tone][0]} />
      <path d={SHAPES[tone][1]} />
    </svg>
  );
}

export function Mark({ tone, children }: Parent & { tone: Tone }) {
  return (
    <span class={`mark ${tone}`}>
      <Icon tone={tone} />
      <span>{children}</span>
    </span>
  );
}

/** Shows the commands and options in backticks as code. Any other backtick can be part of a user's text, and so stays. */
export function Prose({ text }: { text: string }) {
  const parts = text.split(/`((?:kontiki |--)[^`]+|timeoutMs)`/);
  return <>{parts.map((part, at) => (at % 2 === 1 ? <code key={at}>{part}</code> : part))}</>;
}

/** A message can quote a user's text, which must not look like an advised command. */
export function Notice({ tone, message, advice, children }: Advised & Parent & { tone: Tone }) {
  return (
    <div class={`notice ${tone}`}>
      <Icon tone={tone} />
      <div>
        <p>
          {message} {children}
        </p>
        {advice && (
          <p class="faint">
            <Prose text={advice} />
          </p>
        )}
      </div>
    </div>
  );
}

export function Card({ title, aside, children }: Parent & { title: string; aside?: ComponentChildren }) {
  return (
    <section class="card">
      <header>
        <h2>{title}</h2>
        {aside}
      </header>
      {children}
    </section>
  );
}

export interface Column<Line> {
  readonly title: string;
  readonly cell: (line: Line) => ComponentChildren;
  readonly kind?: 'number' | 'brief' | 'wide' | 'actions';
}

/** On a narrow screen, each line becomes a block in which the cells show their titles. */
export function Table<Line>(props: {
  columns: readonly (Column<Line> | false)[];
  lines: readonly Line[];
  keyOf: (line: Line) => string | number;
  empty?: string;
}) {
  const { lines, keyOf, empty } = props;
  const columns = props.columns.filter((column) => column !== false);
  if (lines.length === 0) return <p class="empty">{empty}</p>;
  return (
    <div class="table">
      <table>
        <thead>
          <tr>
            {columns.map(({ title, kind }, at) => (
              <th key={at} scope="col" class={kind}>
                <span class={kind === 'actions' ? 'unseen' : undefined}>{title}</span>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {lines.map((line) => (
            <tr key={keyOf(line)}>
              {columns.map(({ title, kind, cell }, at) => (
                <td key={at} class={kind}>
                  <span class="title">{title}</span>
                  {cell(line) ?? <span class="none faint">–</span>}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** Shows the result of a call, or its progress, or why it has failed. An outdated result stays below the failure. */
export function Loaded<Result>({
  known,
  children,
}: {
  known: Known<Result>;
  children: (result: Result) => ComponentChildren;
}) {
  const { result, failure, progress, askedAt = 0 } = known;
  if (result === undefined)
    return failure ? <Notice tone="bad" {...failure} /> : <Busy progress={progress} />;
  return (
    <>
      {failure && <Notice tone="bad" {...failure} />}
      {failure && (
        <p class="faint">This was read {Math.round((performance.now() - askedAt) / 1000)} seconds ago:</p>
      )}
      {children(result)}
    </>
  );
}

export function Busy({ progress }: { progress: Progress | undefined }) {
  return (
    <p class="empty" role="status">
      {progress?.share !== undefined && <progress value={progress.share} />}
      {progress?.text ?? 'Loading…'}
    </p>
  );
}

/** A cursor leads only forward, so this remembers the page before each one that was visited. */
const earlierPages = new Map<string, string>();

export function Pager({ page: { lines, total, next }, noun }: { page: Page<unknown>; noun: string }) {
  const { after } = currentAddress().parameters;
  const here = linkWith({ after });
  const [previous, following] = [earlierPages.get(here), next === null ? null : linkWith({ after: next })];
  if (following !== null) earlierPages.set(following, here);
  if (lines.length === 0 && after === undefined) return null;
  const button = (label: string, link: string | null) => (
    <button type="button" disabled={link === null} onClick={() => location.assign(link ?? here)}>
      {label}
    </button>
  );
  return (
    <div class="pager">
      <span class="faint">
        {total === null || total === lines.length
          ? formatCounted(lines.length, noun)
          : `${lines.length} of ${formatCounted(total, noun)}`}
      </span>
      {(after !== undefined || next !== null) && (
        <>
          {button(
            after !== undefined && previous === undefined ? 'First' : 'Previous',
            after === undefined ? null : (previous ?? linkWith({})),
          )}
          {button('Next', following)}
        </>
      )}
    </div>
  );
}

export interface Field {
  readonly name: string;
  readonly label: string;
  readonly options?: readonly (readonly [value: string, label: string])[];
}

/** A form whose fields are parameters of the address. */
export function Filters({ fields }: { fields: readonly Field[] }) {
  const { parameters } = currentAddress();
  const form = useRef<HTMLFormElement>(null);
  const values = fields.map(({ name }) => parameters[name] ?? '');
  // The fields are not controlled, because each refresh would then undo the typing.
  useLayoutEffect(() => {
    for (const [at, { name }] of fields.entries())
      Object(form.current?.elements.namedItem(name)).value = values[at];
  }, [JSON.stringify(values)]);
  const linkFor = (data: FormData): string =>
    linkWith(Object.fromEntries(fields.map(({ name }) => [name, String(data.get(name) ?? '') || undefined])));
  const submit = (event: Event): void => {
    event.preventDefault();
    location.assign(linkFor(new FormData(form.current ?? undefined)));
  };
  return (
    <form class="filters" ref={form} onSubmit={submit}>
      {fields.map(({ name, label, options }) => (
        <label key={name} for={`filter-${name}`}>
          {label}
          {options === undefined ? (
            <input id={`filter-${name}`} name={name} autocomplete="off" spellcheck={false} />
          ) : (
            <select id={`filter-${name}`} name={name}>
              {options.map(([value, text]) => (
                <option key={value} value={value}>
                  {text}
                </option>
              ))}
            </select>
          )}
        </label>
      ))}
      <button type="submit">Filter</button>
      {values.some(Boolean) && <a href={linkFor(new FormData())}>Clear</a>}
    </form>
  );
}

/** A modal dialog. The browser keeps the focus inside it, closes it on Escape, and then returns the focus. */
export function Dialog(
  props: Parent & { title: string; onClose: () => void; closing?: string; action?: ComponentChildren },
) {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  return (
    <dialog ref={dialog} onClose={props.onClose} aria-labelledby="dialog-title">
      <h2 id="dialog-title">{props.title}</h2>
      {props.children}
      <footer>
        <button type="button" onClick={() => dialog.current?.close()}>
          {props.closing ?? 'Close'}
        </button>
        {props.action}
      </footer>
    </dialog>
  );
}

export function Json({ value }: { value: Value }) {
  return (
    <pre>
      {value.json.map((line, at) => (
        <div key={at}>{line}</div>
      ))}
    </pre>
  );
}

/** A command with control characters cannot be copied, because a terminal would act on them. */
export function Command({ text }: { text: string }) {
  const [isCopied, setCopied] = useState(false);
  return (
    <>
      <h3>The same on the command line</h3>
      <div class="command">
        <code>{text}</code>
        <button
          type="button"
          class="small"
          disabled={printable(text) !== text}
          onClick={() =>
            navigator.clipboard.writeText(text).then(
              () => setCopied(true),
              () => {},
            )
          }
        >
          {isCopied ? 'Copied' : 'Copy'}
        </button>
      </div>
    </>
  );
}
