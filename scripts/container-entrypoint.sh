#!/bin/bash
# Runs the command of the container, then changes the owner of root's new files in the working
# folder to the folder's owner. Under Docker and rootful Podman, they would otherwise belong to root
# on the host. There is no way to know which process created a file, so this includes files that
# another root process creates there during the run.
#
# The command itself runs as root, which control groups and network namespaces require.

owner=$(stat -c %u:%g .)
# In a rootless container, the user's own files appear as root's and need no change
# (Docker's manual, "UID/GID mapping"). With --user, new files already belong to the user.
case ${owner%:*} in 0 | "$(id -u)") exec "$@" ;; esac

# Prints device:inode and path of root's files, without following symbolic links.
list_files() {
  find . -xdev -user "$(id -u)" "$@" -printf '%D:%i %p\0'
}

# Unlike timestamps, an inode identifies an existing file even after it is changed or renamed.
declare -A existed
while IFS= read -r -d '' entry; do
  existed[${entry%% *}]=1
done < <(list_files)

# Files with several hard links are skipped, since they may also have a name outside the folder.
list_new_files() {
  list_files \( -type d -o -links 1 \) | while IFS= read -r -d '' entry; do
    [ -n "${existed[${entry%% *}]}" ] || printf '%s\0' "${entry#* }"
  done
}

# A shell handles no signal while it waits for a command in the foreground.
"$@" <&0 &
child=$!
for signal in INT TERM HUP; do
  trap "interrupted=1; kill -$signal $child 2>/dev/null" $signal
done
interrupted=1
while [ -n "$interrupted" ]; do
  interrupted=
  wait $child
  code=$?
done

set -o pipefail
list_new_files | xargs -0 -r chown -h "$owner" ||
  echo "ringbench: cannot change the owner of some new files to $owner; run chown on the host" >&2
exit $code
