import { objectOf } from '../../../platform/index-keys.ts';
import { statementsOf, visitTokens } from '../../rules/sql-text.ts';
import type { WireStatement, WireValue } from './protocol.ts';

/**
 * SQLite numbers named parameters too, in the order of their first use, so an array can fill `$1` or `:id`. Replicas
 * have always refused that, and old entries must replay as they first did. The client therefore converts the statement.
 */
export function withArray(sql: string, values: readonly WireValue[]): WireStatement {
  if (values.length === 0 || !/[:@$][\w\u0080-\uffff]/.test(sql)) return [sql, values];
  const numbers = new Map<string, number>();
  let [highest, numbered, copied] = [0, '', 0];
  visitTokens(sql, (source, at) => {
    if (!/^(\?|[:@$].)/.test(source)) return;
    const isNamed = source[0] !== '?';
    const number = (isNamed ? numbers.get(source) : Number(source.slice(1))) || highest + 1;
    highest = Math.max(highest, number);
    if (!isNamed) return;
    numbers.set(source, number);
    numbered += `${sql.slice(copied, at)}?${number}`;
    copied = at + source.length;
  });
  if (numbers.size === 0) return [sql, values];
  // An object leaves the text as it is, and with it the names of the columns.
  const byName = objectOf([...numbers].map(([name, number]) => [name.slice(1), values[number - 1] ?? null]));
  const [{ parameters = [] } = {}] = statementsOf(sql);
  const fitsObject =
    parameters.every((key) => typeof key === 'string') && Object.keys(byName).length === highest;
  return fitsObject && highest === values.length ? [sql, byName] : [numbered + sql.slice(copied), values];
}
