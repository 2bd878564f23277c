import { expect, test } from 'vitest';
import { editsFor, isVersion } from '../../scripts/version.ts';
import { RELEASE } from '../../src/base/release.ts';

test('all files have the same version', () => {
  expect([...editsFor(RELEASE).keys()]).toEqual([]);
});

test("a new version reaches each file, and no dependency's version", () => {
  const counts = [...editsFor('987.6.5-rc.4')].map(([path, text]) => [path.replaceAll('\\', '/'), text.split('987.6.5-rc.4').length - 1]);
  expect(Object.fromEntries(counts)).toMatchObject({
    'package.json': 1,
    'package-lock.json': 2,
    'src/base/release.ts': 1,
    'deploy/Dockerfile': 1,
    'deploy/helm/flotilla/Chart.yaml': 2,
    'deploy/kubernetes/README.md': expect.any(Number),
  });
});

test('a version must suit npm, Helm and Docker', () => {
  const given = ['1.20.0', '1.0.0-rc.1', 'v1.0.0', '1.0', '01.0.0', '1.0.0+build', '1.0.0 2.0.0', ''];
  expect(given.filter(isVersion)).toEqual(['1.20.0', '1.0.0-rc.1']);
});
