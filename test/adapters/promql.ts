// Evaluates the part of PromQL that the shipped alerts use. It throws on any other syntax.
export interface Series {
  readonly name: string;
  readonly labels: Record<string, string>;
  readonly value: number;
}

export interface Scrape {
  readonly atS: number;
  readonly series: readonly Series[];
}

type Value = number | readonly Series[];

const OPERATORS = [['or'], ['and', 'unless'], ['==', '>', '<'], ['+', '-'], ['*']];
const TOKEN = /"[^"]*"|==|\w+|\S/g;

export const secondsOf = (text: string): number =>
  Number.parseInt(text, 10) * ({ s: 1, m: 60, h: 3600 }[text.slice(-1)] ?? Number.NaN);

const keyOf = ({ labels }: Series, ignored = ''): string =>
  JSON.stringify(Object.entries(labels).filter(([name]) => name !== ignored));

/** Evaluates an expression at the time of the last scrape. */
export function evaluate(expr: string, scrapes: readonly Scrape[]): readonly Series[] {
  const tokens: string[] = [...(expr.match(TOKEN) ?? [])];
  const { atS, series } = scrapes.at(-1) as Scrape;
  const take = (count = 1): string[] => tokens.splice(0, count);
  const binary = (level: number): Value => {
    if (level === OPERATORS.length) return operand();
    let left = binary(level + 1);
    while (OPERATORS[level]?.includes(tokens[0] ?? '')) {
      const [operator = ''] = take();
      const ignored = tokens[0] === 'ignoring' ? take(4)[2] : '';
      left = apply(operator, left, binary(level + 1), ignored);
    }
    return left;
  };
  const operand = (): Value => {
    const [token = ''] = take();
    if (/^\d+$/.test(token)) return Number(token);
    if (token === '(') return [binary(0), take()][0] as Value;
    if (token === 'time') return take(2) && atS;
    if (token === 'increase') {
      const [, name, , range = ''] = take(6);
      const first = scrapes.find((one) => one.atS >= atS - secondsOf(range))?.series ?? [];
      const before = (one: Series) => first.find((old) => old.name === name && keyOf(old) === keyOf(one));
      return series
        .filter((one) => one.name === name)
        .map((one) => ({ ...one, value: one.value - (before(one) ?? one).value }));
    }
    if (token === 'min' || token === 'max') {
      const ignored = take(4)[2];
      const sorted = [...(operand() as Series[])].sort(
        (a, b) => (a.value - b.value) * (token === 'max' ? 1 : -1),
      );
      return [...new Map(sorted.map((one) => [keyOf(one, ignored), one])).values()];
    }
    if (!/^\w+$/.test(token)) throw new Error(`unexpected ${token} in ${expr}`);
    const [, label = '', , quoted] = tokens[0] === '{' ? take(5) : [];
    return series.filter((one) => one.name === token && (!quoted || `"${one.labels[label]}"` === quoted));
  };
  const result = binary(0);
  if (tokens.length > 0 || typeof result === 'number') throw new Error(`cannot evaluate ${expr}`);
  return result;
}

function apply(operator: string, left: Value, right: Value, ignored = ''): Value {
  const compute = (a: number, b: number): number => ({ '+': a + b, '-': a - b, '*': a * b })[operator] ?? a;
  if (typeof left === 'number') return compute(left, right as number);
  const partner = (one: Series, others: Value): number | undefined =>
    typeof others === 'number'
      ? others
      : others.find((it) => keyOf(it, ignored) === keyOf(one, ignored))?.value;
  if (operator === 'or')
    return [...left, ...(right as Series[]).filter((one) => partner(one, left) === undefined)];
  if (operator === 'unless') return left.filter((one) => partner(one, right) === undefined);
  return left.flatMap((one) => {
    const [a, b] = [one.value, partner(one, right)];
    if (b === undefined || { '==': a === b, '>': a > b, '<': a < b }[operator] === false) return [];
    return { ...one, value: compute(a, b) };
  });
}
