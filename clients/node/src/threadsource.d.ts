/** The bundled code of background/main.ts, which scripts/build.ts writes. */
export declare const source: string;
