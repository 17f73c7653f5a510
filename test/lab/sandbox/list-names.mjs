// Prints the names that this Node.js offers to a program, each with the layers of the sandbox that replace it. It runs in a process of
// its own, because a test runner adds globals, and loading some of the modules emits warnings.
import { builtinModules } from 'node:module';
import { withApplicationSandbox } from '../../../dist/lab/user-tests/sandbox/application/thread-environment.js';
import { propertyOf } from '../../../dist/lab/user-tests/sandbox/patches.js';
import { withSandbox } from '../../../dist/lab/user-tests/sandbox/sandbox.js';
import { observeSources } from '../../../dist/lab/user-tests/sandbox/state-machine/observe-sources.js';

const load = process.getBuiltinModule;
const isPublic = (name) => !name.startsWith('_');

const objects = {
  globalThis,
  ...Object.fromEntries(
    builtinModules.filter(isPublic).map((name) => [`node:${name.replace('node:', '')}`, load(name)]),
  ),
  // The members of these objects and classes are listed too, because some of them read a clock, draw a value or do I/O.
  ...{ AbortSignal, Atomics, Date, Intl, Math, Temporal, URL, WebAssembly },
  'Temporal.Now': Temporal.Now,
  'Date#': Date.prototype,
  'Intl.DateTimeFormat#': Intl.DateTimeFormat.prototype,
  'Event#': Event.prototype,
  'MessagePort#': MessagePort.prototype,
  'BroadcastChannel#': BroadcastChannel.prototype,
  'dgram.Socket#': load('dgram').Socket.prototype,
  'dns.Resolver#': load('dns').Resolver.prototype,
  'dns.promises.Resolver#': load('dns').promises.Resolver.prototype,
  'sqlite.Database#': load('node:sqlite').DatabaseSync.prototype,
  'process.report': process.report,
};
const instances = {
  crypto,
  'crypto.subtle': crypto.subtle,
  navigator,
  'navigator.locks': navigator.locks,
  performance,
  scheduler: load('timers/promises').scheduler,
};

/** Leaves out the constants of a module, such as `Z_OK`, and the fields that every function or prototype has. */
function namesOf(object, owners) {
  const isConstant = (name) =>
    /^[A-Z][A-Z\d]*(_\w+)?$/.test(name) &&
    ['number', 'string', 'symbol'].includes(typeof propertyOf(object, name).value);
  const all = [...new Set(owners.flatMap(Object.getOwnPropertyNames))];
  return all.filter(
    (name) => isPublic(name) && !isConstant(name) && !/^(length|name|prototype|constructor)$/.test(name),
  );
}

const names = [
  ...Object.entries(objects).map(([owner, object]) => [owner, object, [object]]),
  ...Object.entries(instances).map(([owner, object]) => [
    owner,
    object,
    [object, Object.getPrototypeOf(object)],
  ]),
].flatMap(([owner, object, owners]) => namesOf(object, owners).map((name) => ({ owner, object, name })));

const current = async () =>
  names.map(({ object, name }) => {
    const { get, value } = propertyOf(object, name);
    return get ?? value;
  });
// A lazy property replaces its own getter when it is first read.
await withApplicationSandbox(() => withSandbox([observeSources], current));
const real = await current();
const common = await withSandbox([], current);
const layers = {
  common: [real, common],
  application: await withSandbox([], async () => [await current(), await withApplicationSandbox(current)]),
  replayed: await withSandbox([], async () => [
    await current(),
    await withSandbox([observeSources], current),
  ]),
};
const replacersOf = (at) =>
  Object.keys(layers).filter((layer) => !Object.is(layers[layer][0][at], layers[layer][1][at]));
console.log(JSON.stringify(names.map(({ owner, name }, at) => ({ owner, name, layers: replacersOf(at) }))));
