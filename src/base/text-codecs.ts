/** The standard TextDecoder and TextEncoder, for the pure folders. Every runtime has them, but ECMAScript's types do not. */

interface TextCodecs {
  readonly TextDecoder: new (
    encoding: string,
    options: { readonly fatal?: boolean; readonly ignoreBOM?: boolean },
  ) => { decode(bytes: Uint8Array): string };
  readonly TextEncoder: new () => { encode(text: string): Uint8Array };
}

export const { TextDecoder, TextEncoder } = globalThis as unknown as TextCodecs;
