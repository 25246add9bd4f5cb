// Maps each operating system error that a file operation can return to advice for the user.

const RETRY = "then retry or restart: no acknowledged write was lost";

/**
 * For each errno: a pattern for its strerror(3) text, which native stores report instead of the
 * code, and the advice. Some patterns omit the first letter, whose case differs between platforms.
 */
const ADVICE: Readonly<Record<string, readonly [text: string, advice: string]>> = {
  EMFILE: [
    "Too many open files(?! in system)",
    "raise ulimit -n, or close other files and sockets",
  ],
  ENFILE: [
    "Too many open files in system",
    "close other programs, or raise the system's limit (sysctl fs.file-max or kern.maxfiles)",
  ],
  ENOSPC: ["No space left on device", `free some space, ${RETRY}`],
  EDQUOT: ["Dis[kc] quota exceeded", `remove files of this user or raise the quota, ${RETRY}`],
  EFBIG: [
    "File too large",
    `raise ulimit -f or use a file system that supports larger files, ${RETRY}`,
  ],
  EACCES: ["Permission denied", "give this user access to the file and its folders (chown, chmod)"],
  EPERM: [
    "Operation not permitted",
    "check the owner and attributes of the file (lsattr), and the rules of any sandbox",
  ],
  EROFS: [
    "Read-only file system",
    "mount the file system read-write, or use a folder on another file system",
  ],
  ENOENT: ["No such file or directory", "check the path, and that no other program removes files"],
  EEXIST: ["File exists", "move the existing file away, or use another path"],
  ENOTDIR: ["Not a directory", "a component of the path is a file: use the path of a folder"],
  EISDIR: ["Is a directory", "a folder exists where a file is expected: move the folder away"],
  ENOTEMPTY: ["Directory not empty", "empty the folder, or use another one"],
  ENAMETOOLONG: ["File name too long", "use a shorter path"],
  ELOOP: ["Too many levels of symbolic links", "remove the loop of symbolic links in the path"],
  EXDEV: ["ross-device link", "keep all files of the folder on one file system"],
  EMLINK: ["Too many links", "remove subfolders of the parent folder, or use another one"],
  EIO: [
    "Input/output error",
    "the device is failing: check dmesg, and copy the data to another device",
  ],
  ENXIO: ["No such device or address", "use a regular file on a connected device"],
  ENODEV: ["No such device", "connect the device, and mount it again"],
  ESTALE: [
    "Stale (?:NFS )?file handle",
    "mount the network file system again, or use a local disk",
  ],
  ETIMEDOUT: ["timed out", "check the server of the network file system, or use a local disk"],
  ENOTCONN: ["is not connected", "restart the FUSE or network file system, and mount it again"],
  ENOLCK: ["No locks available", "enable locks on the network file system, or use a local disk"],
  ENOMEM: ["Cannot allocate memory", "free some memory, or raise ulimit -v or the memory limit"],
  EBUSY: ["esource busy", "stop the program that uses the file, or unmount what is mounted there"],
  ETXTBSY: ["Text file busy", "the file is a running program: stop it, or use another path"],
  EAGAIN: ["Resource temporarily unavailable", "try again, or raise ulimit -u for more threads"],
  EINTR: ["Interrupted system call", "a signal interrupted the call: try again"],
  EBADF: ["Bad file descriptor", "the file was closed: finish all calls before closing the engine"],
  EINVAL: [
    "Invalid argument",
    "the file system rejects this name or operation: use another name or file system",
  ],
  ENOTSUP: ["Operation not supported", "use a local file system such as ext4, XFS or APFS"],
  ENOSYS: [
    "Function not implemented",
    "use a kernel, sandbox and file system that support this system call",
  ],
};

export const LOCK_ADVICE =
  "close the process or engine that is using the folder, or use another folder";

/** Returns the advice for the errno of `cause`, or else for an errno that the message mentions. */
export function findErrnoAdvice(cause: unknown, message: string): string | undefined {
  const code = (cause as { code?: unknown } | null | undefined)?.code;
  // flock(2) and fcntl(2) report a lock that another process holds as EAGAIN too.
  const isAgain = code === "EAGAIN" || /\bEAGAIN\b|Resource temporarily unavailable/.test(message);
  if (isAgain && /\b(?:f?lock(?:ed|ing)?)\b/i.test(message)) return LOCK_ADVICE;
  if (typeof code === "string" && Object.hasOwn(ADVICE, code)) return ADVICE[code]![1];
  for (const [name, [text, advice]] of Object.entries(ADVICE)) {
    // The error of a worker thread that cannot start has the name only at the end of its message.
    if (new RegExp(`\\b${name}: |: ${name}$|${text}`).test(message)) return advice;
  }
  return undefined;
}
