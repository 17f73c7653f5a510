import type { Direction } from './connection.ts';
import { BadBody, type Fields, type FieldTypes, fieldsOf } from './go-json.ts';
import { type ConfiguredToxic, type ProxySettings, TcpProxy } from './proxy.ts';
import { Refusal } from './refusal.ts';
import { type Attributes, type ToxicKind, toxicKinds } from './toxics.ts';
import type { Report } from './upstream-failures.ts';

const PROXY_FIELDS = { name: 'string', listen: 'string', upstream: 'string', enabled: 'bool' } as const;
const TOXIC_FIELDS = {
  name: 'string',
  type: 'string',
  stream: 'string',
  toxicity: 'float',
  attributes: 'any',
} as const;

/** `GET /proxies/NAME` of the original also returns these. */
const LISTED_FIELDS = ['toxics', 'logger'];

type NewProxy = Partial<ProxySettings> & { readonly name: string; readonly upstream: string };

/**
 * The proxies of one server, and the API operations on them. A method that fails throws Refusal and leaves
 * the affected proxy unchanged.
 */
export class Registry {
  readonly #proxies = new Map<string, TcpProxy>();
  readonly #random: () => number;
  readonly #report: Report;

  constructor(random: () => number, report: Report) {
    this.#report = report;
    this.#random = random;
  }

  /** All proxies, sorted by name. */
  get all(): readonly TcpProxy[] {
    return [...this.#proxies.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  proxy(name: string): TcpProxy {
    const proxy = this.#proxies.get(name);
    if (proxy === undefined) throw new Refusal(404, 'proxy not found');
    return proxy;
  }

  toxic(proxy: string, name: string): ConfiguredToxic {
    const toxic = this.proxy(proxy).toxic(name);
    if (toxic === undefined) throw new Refusal(404, 'toxic not found');
    return toxic;
  }

  async create(body: unknown): Promise<TcpProxy> {
    const fields = readProxy(body, '');
    if (this.#proxies.has(fields.name)) throw new Refusal(409, 'proxy already exists');
    return this.#startProxy(fields);
  }

  /**
   * Creates the proxies listed in the request body. An existing proxy with the same name and addresses is
   * left unchanged.
   *
   * @param created - Each listed proxy is pushed to this array as it is handled, so that the caller has them
   *   even if a later one fails.
   */
  async populate(body: unknown, created: TcpProxy[]): Promise<void> {
    for (const { fields } of readProxies(body)) created.push(await this.#provide(fields));
  }

  /**
   * Creates the proxies of a configuration file. Unlike `populate`, it also adds the `toxics` of each proxy, before
   * that proxy accepts its first connection. An invalid toxic is reported and skipped. An unknown field is
   * reported too, because a toxic without its attributes does nothing.
   */
  async configure(file: unknown): Promise<void> {
    for (const { fields, body } of readProxies(file)) {
      const { name } = await this.#provide(fields);
      const skip = (what: string, why: string): void =>
        this.#report(`${what} of the proxy ${JSON.stringify(name)} is ignored: ${why}`);
      for (const key of unknownKeysOf(body, [...Object.keys(PROXY_FIELDS), ...LISTED_FIELDS]))
        skip(
          `the field ${JSON.stringify(key)}`,
          `a proxy has ${Object.keys(PROXY_FIELDS).join(', ')} and toxics`,
        );
      const { toxics = [] } = read(body, { toxics: 'any' });
      if (!Array.isArray(toxics)) {
        skip('the field `toxics`', 'it is not a list');
        continue;
      }
      for (const [at, toxic] of toxics.entries())
        await this.#configureToxic(name, toxic, `toxic ${at + 1}`, skip);
    }
  }

  async #configureToxic(
    proxy: string,
    body: unknown,
    label: string,
    skip: (what: string, why: string) => void,
  ): Promise<void> {
    try {
      const added = await this.addToxic(proxy, body);
      for (const [field, why] of unknownFieldsOf(body, added)) skip(`${field} in ${label}`, why);
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      skip(label, error.message.replace('bad request body: ', ''));
    }
  }

  async change(name: string, body: unknown): Promise<TcpProxy> {
    const proxy = this.proxy(name);
    const { name: _, ...fields } = read(body, PROXY_FIELDS);
    await orRefuse(proxy.change({ ...proxy.settings, ...fields }));
    return proxy;
  }

  remove(name: string): void {
    this.proxy(name).stop();
    this.#proxies.delete(name);
  }

  clear(): void {
    for (const name of [...this.#proxies.keys()]) this.remove(name);
  }

  /** Enables every proxy and removes all injected network faults (toxics). */
  async reset(): Promise<void> {
    for (const proxy of this.all) {
      await orRefuse(proxy.change({ ...proxy.settings, enabled: true }));
      for (const toxic of proxy.toxics) await proxy.removeToxic(toxic);
    }
  }

  async addToxic(proxyName: string, body: unknown): Promise<ConfiguredToxic> {
    const proxy = this.proxy(proxyName);
    const fields = read(body, TOXIC_FIELDS);
    const { stream = 'downstream', type = '', toxicity = 1 } = fields;
    const direction = stream.toLowerCase();
    if (!isDirection(direction)) {
      throw new Refusal(400, 'stream was invalid, can be either upstream or downstream');
    }
    const kind = toxicKinds.get(type);
    if (kind === undefined) throw new Refusal(400, 'invalid toxic type');
    const name = fields.name === undefined || fields.name === '' ? `${type}_${stream}` : fields.name;
    if (proxy.toxic(name) !== undefined) throw new Refusal(409, 'toxic already exists');
    const attributes = attributesOf(kind, fields.attributes, {});
    const toxic = { name, type, stream, direction, kind, toxicity, attributes };
    validateAttributes(toxic);
    await proxy.addToxic(toxic);
    return toxic;
  }

  /**
   * Updates an injected network fault (toxic). Only its attributes and its toxicity (the probability that it
   * affects a connection) can change.
   */
  async changeToxic(proxyName: string, name: string, body: unknown): Promise<ConfiguredToxic> {
    const existing = this.toxic(proxyName, name);
    const { toxicity = existing.toxicity, attributes } = read(body, TOXIC_FIELDS);
    const changed = attributesOf(existing.kind, attributes, existing.attributes);
    const toxic = { ...existing, toxicity, attributes: changed };
    validateAttributes(toxic);
    await this.proxy(proxyName).updateToxic(toxic);
    return toxic;
  }

  async removeToxic(proxyName: string, name: string): Promise<void> {
    await this.proxy(proxyName).removeToxic(this.toxic(proxyName, name));
  }

  /** Creates the proxy, or replaces one of that name unless it has the same addresses. */
  async #provide(fields: NewProxy): Promise<TcpProxy> {
    const existing = this.#proxies.get(fields.name);
    if (existing === undefined) return this.#startProxy(fields);
    const isSame =
      existing.settings.upstream === fields.upstream && (await existing.listensAt(fields.listen ?? ''));
    if (!isSame) await this.#replace(existing, fields);
    return existing;
  }

  /**
   * Applies new settings to a proxy and removes its injected network faults (toxics). If the proxy cannot
   * listen at the new address, it is left unchanged.
   */
  async #replace(proxy: TcpProxy, fields: NewProxy): Promise<void> {
    await orRefuse(proxy.change(settingsOf(fields)));
    for (const toxic of proxy.toxics) await proxy.removeToxic(toxic);
  }

  async #startProxy(fields: NewProxy): Promise<TcpProxy> {
    const proxy = new TcpProxy(fields.name, settingsOf(fields), this.#random, this.#report);
    await orRefuse(proxy.change(settingsOf(fields)));
    this.#proxies.set(proxy.name, proxy);
    return proxy;
  }
}

function isDirection(text: string): text is Direction {
  return text === 'upstream' || text === 'downstream';
}

function read<Types extends FieldTypes>(body: unknown, types: Types): Fields<Types> {
  try {
    return fieldsOf(body, types);
  } catch (error) {
    if (error instanceof BadBody) throw new Refusal(400, `bad request body: ${error.message}`);
    throw error;
  }
}

/** Validates a whole list of proxies, so that none is created if one is invalid. */
function readProxies(list: unknown): { readonly fields: NewProxy; readonly body: unknown }[] {
  if (!Array.isArray(list)) throw new Refusal(400, 'bad request body: json: cannot unmarshal into a list');
  return list.map((body, at) => ({ fields: readProxy(body, ` at proxy ${at + 1}`), body }));
}

/**
 * Reads and validates the definition of one proxy from a request body.
 *
 * @param where - The position of the proxy in a list, as a suffix for error messages.
 */
function readProxy(body: unknown, where: string): NewProxy {
  const { name = '', upstream = '', ...optional } = read(body, PROXY_FIELDS);
  if (name === '') throw new Refusal(400, `missing required field: name${where}`);
  if (upstream === '') throw new Refusal(400, `missing required field: upstream${where}`);
  return { ...optional, name, upstream };
}

function settingsOf({ listen = '', upstream, enabled = true }: NewProxy): ProxySettings {
  return { listen, upstream, enabled };
}

/**
 * Merges the attributes that a request gives for an injected network fault (toxic), such as its latency, into
 * the fault's previous attributes. An attribute that was never set is 0.
 */
function attributesOf(kind: ToxicKind, given: unknown, before: Attributes): Attributes {
  const names = kind.attributes;
  const type = kind.attributeType ?? 'int';
  const parsed = read(given, Object.fromEntries(names.map((name) => [name, type] as const)));
  return Object.fromEntries(names.map((name) => [name, parsed[name] ?? before[name] ?? 0]));
}

/** Describes each field of a toxic's definition that has had no effect, and says why. */
function unknownFieldsOf(body: unknown, { type, kind }: ConfiguredToxic): [field: string, why: string][] {
  const takes =
    kind.attributes.length === 0 ? 'no attributes' : `${kind.attributes.join(' and ')} inside "attributes"`;
  const why = `a toxic of the type ${type} takes ${takes}`;
  const describe =
    (noun: string) =>
    (key: string): [string, string] => [`the ${noun} ${JSON.stringify(key)}`, why];
  return [
    ...unknownKeysOf(body, Object.keys(TOXIC_FIELDS)).map(describe('field')),
    ...unknownKeysOf(read(body, TOXIC_FIELDS).attributes, kind.attributes).map(describe('attribute')),
  ];
}

function unknownKeysOf(body: unknown, known: readonly string[]): string[] {
  return Object.keys(body ?? {}).filter((key) => !known.includes(key.toLowerCase()));
}

function validateAttributes({ kind, attributes }: ConfiguredToxic): void {
  const problem = kind.validate?.(attributes) ?? null;
  if (problem !== null) throw new Refusal(400, `bad request body: ${problem}`);
}

async function orRefuse(change: Promise<void>): Promise<void> {
  try {
    await change;
  } catch (error) {
    throw new Refusal(500, error instanceof Error ? error.message : String(error));
  }
}
