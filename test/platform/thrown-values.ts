const fail = (): never => {
  throw new Error('this property cannot be read');
};

function revokedProxy(): object {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  return proxy;
}

/** Values that user code might throw, each with a pattern for the text that should describe it. */
export const thrownValues: readonly (readonly [name: string, create: () => unknown, text: RegExp])[] = [
  ['undefined', () => undefined, /undefined/],
  ['null', () => null, /null/],
  ['a symbol', () => Symbol('odd'), /Symbol\(odd\)/],
  ['a plain object', () => ({ status: 404 }), /\{ status: 404 \}/],
  ['an object without a prototype', () => Object.assign(Object.create(null), { status: 404 }), /status: 404/],
  ['a revoked proxy', revokedProxy, /Revoked Proxy/],
  [
    'an error whose message getter throws',
    () => Object.defineProperties(new Error(), { stack: { get: fail }, message: { get: fail } }),
    /cannot be converted to text|Error/,
  ],
  ['an error whose message is a symbol', () => Object.assign(new Error(), { message: Symbol('odd') }), /\w/],
  ['an error with a numeric code', () => new DOMException('stop', 'AbortError'), /stop/],
  ['a frozen error', () => Object.freeze(new Error('frozen')), /frozen/],
  ['an error with an enormous message', () => new Error('\u{1F600}'.repeat(50_000)), /\u{1F600}{1000}/u],
];
