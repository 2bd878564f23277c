/** Reads what a shipped connector declares about itself. The image's build copies this file alone, so it imports only from Node. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** What a connector that ships with Flotilla declares about itself and its libraries. */
export interface ConnectorManifest {
  readonly description: string;
  readonly license?: string | undefined;
  /** The exact version of each library by its name, including the optional ones. */
  readonly dependencies: Readonly<Record<string, string>>;
  /** The libraries that only some configurations use. The other configurations still run if these are not installed. */
  readonly optional?: readonly string[];
}

interface PackageJson {
  readonly description: string;
  readonly license?: string;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}

/** Reads the folder's package.json. Returns undefined if it has none. */
export function readConnectorManifest(folder: string): ConnectorManifest | undefined {
  const path = join(folder, 'package.json');
  if (!existsSync(path)) return undefined;
  const manifest = JSON.parse(readFileSync(path, 'utf8')) as PackageJson;
  const { description, license, dependencies, optionalDependencies = {} } = manifest;
  const libraries = Object.entries({ ...dependencies, ...optionalDependencies }).sort(([a], [b]) => (a < b ? -1 : 1));
  return { description, license, dependencies: Object.fromEntries(libraries), optional: Object.keys(optionalDependencies) };
}
