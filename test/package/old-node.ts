/** Returns an option of Node that mocks its version. */
export function asNode(version: string): string {
  return `--import=data:text/javascript,Object.defineProperty(process.versions,'node',{value:'${version}'})`;
}
