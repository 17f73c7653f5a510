import { doubtAboutSql, howToConfirm, isConfirmed } from '../../files/doubtful-sql.ts';
import { versionOf } from './folder-layout.ts';
import { isBlank, labelOf, type Step } from './steps.ts';

/** The additions of file managers, editors, merge tools and synchronized folders to the name of a copy. */
const COPY_MARK =
  /^copy of |(?:[ ._-]+(?:copy|kopie|copie|copia|bak|backup|old|orig|base|local|remote)(?:[ _]?\d+)?| ?\([^()]*\)| \d+)+(?=\.|\/)/i;

/**
 * Returns why the step at a position must not run yet, or null. Unlike a refusal, a doubt does not keep a member from
 * starting, because its cluster may already have applied the step.
 */
export function doubtAboutStep(steps: readonly Step[], at: number): string | null {
  const step = steps[at];
  if (typeof step?.body !== 'string') return null;
  const doubt = whyCopy(step, steps) ?? whyMisplaced(step) ?? doubtAboutSql(step.name, step.body);
  return doubt && `migration ${labelOf(step, at)} ${doubt}`;
}

/** A text can be repeated on purpose, but then under another number. */
function whyCopy(step: Step, steps: readonly Step[]): string | null {
  const { name, hash, body } = step;
  if (name === null) return null;
  const [plainName, version] = [name.replace(COPY_MARK, ''), versionOf(name)];
  const isOriginal = (other: Step): boolean =>
    other.name === plainName ||
    (other.hash === hash && version !== undefined && versionOf(other.name) === version);
  const original = steps.find((other) => other.name !== name && isOriginal(other));
  if (original === undefined || isBlank(step) || isConfirmed(name, body)) return null;
  return `seems to be the same step as ${original.name}, and both would run: delete the copy. If it is a step of its own, ${howToConfirm(name)}`;
}

function whyMisplaced({ name, body, doubt }: Step): string | null {
  return doubt === undefined || isConfirmed(name, body)
    ? null
    : `${doubt}. If the folder is right as it is, ${howToConfirm(name)}`;
}
