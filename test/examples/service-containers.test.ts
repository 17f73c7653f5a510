import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { initCommand } from '../../cli/lab/starting/init.ts';
import { memberSettings } from '../../src/service/settings.ts';
import { newSecret } from '../../src/transport/tcp/tls/secret.ts';
import { testMachine } from '../lab/cli/test-machine.ts';
import { temporaryFolder } from '../support/folders.ts';

const read = (file: string) =>
  readFileSync(new URL(`../../examples/service/${file}`, import.meta.url), 'utf8');
const objects = parseAllDocuments(read('kubernetes.yaml')).map((document) => document.toJS());
const objectOf = (kind: string) => objects.find((object) => object.kind === kind);
const image = {
  NODE_ENV: 'production',
  KONTIKI_DIRECTORY: /KONTIKI_DIRECTORY=(\S+)/.exec(read('Dockerfile'))?.[1],
};

it('the image has the migrations, and a user other than root', () => {
  expect(read('Dockerfile')).toMatch(/^COPY migrations .*^USER [1-9]/ms);
});

it.each(['service', 'typescript'])('the image of the template %s has no credentials', (template) => {
  expect(read(`../${template}/Dockerfile`)).not.toMatch(/KONTIKI_(SECRET|CERTS|INSECURE)|^COPY \. /m);
});

it.each(['n1', 'n2', 'n3', 'client'])(
  'the container %s has valid settings, and requires the secret',
  (name) => {
    const container = parse(read('compose.yaml'), { merge: true }).services[name];
    expect(container.environment.KONTIKI_SECRET).toMatch(/^\$\{KONTIKI_SECRET:\?[^}]+\}$/);
    const project = temporaryFolder();
    initCommand({ folder: project, template: 'service' }, testMachine());
    const KONTIKI_REVOKED_FILE = join(project, container.environment.KONTIKI_REVOKED_FILE);
    const variables = {
      ...image,
      ...container.environment,
      KONTIKI_SECRET: newSecret(),
      KONTIKI_REVOKED_FILE,
    };
    const { listen } = memberSettings({ id: container.hostname }, variables);
    expect(listen).toBe(name === 'client' ? null : '0.0.0.0:7001');
    expect(container.read_only).toBe(true);
    expect(container.volumes).toEqual(
      name === 'client' ? undefined : [`${name}:/data`, './revoked:/revoked:ro'],
    );
  },
);

it.each(['StatefulSet', 'Deployment'])('the pods of the %s get the Secret that the guide creates', (kind) => {
  const [command = '', name] =
    /npx kontiki secret \| kubectl create secret generic (\S+) --from-file=KONTIKI_SECRET=\S+/.exec(
      read('../../docs/guide/containers.md'),
    ) ?? [];
  expect(read('kubernetes.yaml')).toContain(command);
  expect(objectOf(kind).spec.template.spec.containers[0].envFrom).toContainEqual({ secretRef: { name } });
  expect(objectOf('Secret')).toBeUndefined();
});

it("the StatefulSet's pods are the members, and no two share a machine", () => {
  const { metadata, spec } = objectOf('StatefulSet');
  const { members } = memberSettings(
    { id: `${metadata.name}-0` },
    { ...image, ...objectOf('ConfigMap').data, KONTIKI_REVOKED_FILE: undefined },
  );
  expect(members).toHaveLength(spec.replicas);
  expect(members?.[2]?.address).toBe(`${metadata.name}-2.${spec.serviceName}:7001`);
  expect(spec.template.spec.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution).toEqual([
    { topologyKey: 'kubernetes.io/hostname', labelSelector: spec.selector },
  ]);
  expect(objectOf('PodDisruptionBudget').spec.selector).toEqual(spec.selector);
});

it('the pods of the members mount the folder of their list of revoked callers, which revokes none', () => {
  const { volumes, containers } = objectOf('StatefulSet').spec.template.spec;
  const { data } = objects.find(({ kind, metadata }) => kind === 'ConfigMap' && metadata.name === 'revoked');
  expect(objectOf('ConfigMap').data.KONTIKI_REVOKED_FILE).toBe('/revoked/callers');
  expect(containers[0].volumeMounts).toContainEqual({
    name: 'revoked',
    mountPath: '/revoked',
    readOnly: true,
  });
  expect(volumes).toContainEqual({ name: 'revoked', configMap: { name: 'revoked' } });
  expect(data.callers).toMatch(/^#.*\n$/);
});

it("the guide's command for a revocation applies only that list, so that it undoes no upgrade", () => {
  const [command = '', label = '', value] =
    /kubectl apply --filename kubernetes.yaml --selector (\w+)=(\w+)/.exec(
      read('../../docs/guide/containers.md'),
    ) ?? [];
  const selected = objects.filter(
    ({ metadata }) => value !== undefined && metadata.labels?.[label] === value,
  );
  expect(selected.map(({ metadata }) => metadata.name)).toEqual(['revoked']);
  expect(read('kubernetes.yaml')).toContain(command);
});

it.each(['StatefulSet', 'Deployment'])('the pods of the %s are restricted and read-only', (kind) => {
  const securityContext = {
    allowPrivilegeEscalation: false,
    readOnlyRootFilesystem: true,
    capabilities: { drop: ['ALL'] },
  };
  expect(objectOf(kind).spec.template.spec).toMatchObject({
    securityContext: { runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } },
    containers: [{ securityContext }],
  });
});

it.each(['compose.yaml', 'kubernetes.yaml'])(
  'the template `typescript` has the same %s, but no metrics to scrape',
  (file) => {
    expect(read(`../typescript/${file}`)).toBe(read(file).replace(/.*prometheus\.io.*\r?\n/g, ''));
  },
);

it('both files run an archive on a volume that the image lets its user write', () => {
  const compose = parse(read('compose.yaml'), { merge: true });
  const pod = objects.find(({ kind, metadata }) => kind === 'Deployment' && metadata.name === 'archive').spec
    .template;
  const command = ['kontiki', 'archive', '/archive', '--keep', '14d'];
  expect(compose.services.archive).toMatchObject({ command, volumes: ['archive:/archive'] });
  expect(pod.spec.containers[0]).toMatchObject({ command, volumeMounts: [{ mountPath: '/archive' }, {}] });
  expect(read('Dockerfile')).toMatch(/chown node:node .*\/archive/);
  // The Service `app` would otherwise send requests to it.
  expect(pod.metadata.labels.app).toBeUndefined();
});
