/** The ending that compression adds to a file's name. It has a file of its own because a core may not import zlib. */
export const PACKED = /\.(?:gz|zst|xz)$/;
