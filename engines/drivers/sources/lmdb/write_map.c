// Lets the file grow under MDB_WRITEMAP, without remapping it.
//
// With this flag LMDB makes the file as long as the map (mdb.c, mdb_env_map). Growing the map would
// move it under the cursors and other threads that point into it (mdb_env_set_mapsize). Instead:
//  1. The map keeps its size, and the file is cut back to the pages in use. LMDB sets the length
//     only when it maps, and takes new pages in ascending order (mdb_page_alloc).
//  2. Before each put or delete, the file is extended with fallocate(2) by as many pages as the
//     transaction can need up to and including its commit.
//  3. Closing cuts off the rest. After a kill it stays, and LMDB ignores it.
//
// Invariants:
//  I1. Every page that LMDB can write to lies within the file and has space on the disk. A write to
//      any other page of a mapping fails with SIGBUS.

#define _GNU_SOURCE
#include "write_map.h"
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>
#ifdef __linux__
#include <sys/vfs.h>
#endif

// Far more than the splits of one write, which are at most the square of the depth of the tree.
#define SPARE_PAGES 256
// A commit rewrites at most the whole list of free pages, which takes 8 bytes for each page of the
// file (mdb_freelist_save). With pages of 4 KiB this is 16 times as much, since that function may
// write a record several times, and the records of small transactions have more overhead.
#define PAGES_PER_FREE_LIST_PAGE 32
#define META_PAGES 2
#define STEP_PAGES 1024
#define UNCOUNTED_BYTES_MAX ((size_t)1 << 20)

static size_t min(size_t a, size_t b) { return a < b ? a : b; }

int can_map_writes(const char *dir) {
#ifdef __linux__
  // These are ext4 and tmpfs. engines/storage/mapped-tail.ts explains why others do not qualify.
  struct statfs system;
  return statfs(dir, &system) == 0 && (system.f_type == 0xef53 || system.f_type == 0x01021994);
#else
  (void)dir;
  return 0;
#endif
}

static int allocate(int fd, size_t start, size_t bytes) {
#ifdef __linux__
  // Unlike posix_fallocate, this never falls back to writing over pages that are in use.
  while (fallocate(fd, 0, (off_t)start, (off_t)bytes) != 0) {
    if (errno != EINTR) return errno;
  }
  return 0;
#else
  (void)fd, (void)start, (void)bytes;
  return ENOTSUP;
#endif
}

static int truncate_to(write_map *map, size_t pages) {
  map->reserved_pages = pages;
  return ftruncate(map->fd, (off_t)(pages * map->page_bytes)) == 0 ? 0 : errno;
}

static size_t count_used_pages(const write_map *map) {
  MDB_envinfo info;
  mdb_env_info(map->env, &info);
  return info.me_last_pgno + 1;
}

size_t measure_used_bytes(const write_map *map) { return count_used_pages(map) * map->page_bytes; }

static size_t measure_file_bytes(const char *dir) {
  char path[PATH_MAX];
  snprintf(path, sizeof path, "%s/data.mdb", dir);
  struct stat file;
  return stat(path, &file) == 0 ? (size_t)file.st_size : 0;
}

int open_write_map(write_map *map, const char *dir, unsigned env_flags) {
  size_t file_bytes = measure_file_bytes(dir);
  int status = mdb_env_open(map->env, dir, env_flags | MDB_WRITEMAP, 0644);
  if (status != 0) return status;
  MDB_stat stat;
  mdb_env_stat(map->env, &stat);
  mdb_env_get_fd(map->env, &map->fd);
  map->page_bytes = stat.ms_psize;
  // The former length is the limit, so that a damaged count of pages cannot fill the disk here.
  size_t file_pages = (file_bytes + map->page_bytes - 1) / map->page_bytes;
  status = truncate_to(map, file_bytes == 0 ? META_PAGES : min(file_pages, count_used_pages(map)));
  // Without the flag LMDB skips pages that it has freed before the commit, which leaves holes (I1).
  if (status == 0) status = allocate(map->fd, 0, map->reserved_pages * map->page_bytes);
  if (status == 0) map->null_fd = open("/dev/null", O_WRONLY | O_CLOEXEC);
  return status;
}

// ringbench caps the bytes written to the device at those that the process has passed to write(2),
// so mapped writes are added to that counter in the way of engines/storage/mapped-tail.ts.
static void count_writes(write_map *map) {
  // /dev/null does not read these pages, so they take no memory.
  static char zeros[2 * UNCOUNTED_BYTES_MAX];
  while (map->uncounted_bytes > 0) {
    size_t bytes = min(map->uncounted_bytes, sizeof zeros);
    int is_counted = write(map->null_fd, zeros, bytes) >= 0;
    map->uncounted_bytes = is_counted ? map->uncounted_bytes - bytes : 0;
  }
}

void close_write_map(write_map *map) {
  count_writes(map);
  if (map->null_fd >= 0) close(map->null_fd);
  // If this fails, the file is as valid as after a kill.
  truncate_to(map, min(map->reserved_pages, count_used_pages(map)));
}

void begin_mapped_writes(write_map *map) {
  MDB_stat stat;
  mdb_env_stat(map->env, &stat);
  map->used_pages = count_used_pages(map);
  map->first_tree_pages = map->tree_pages = stat.ms_branch_pages + stat.ms_leaf_pages;
  map->path_pages = map->added_pages = 0;
}

int reserve_mapped_write(write_map *map, MDB_txn *txn, size_t record_bytes) {
  MDB_stat stat;
  int status = mdb_stat(txn, map->dbi, &stat);
  if (status != 0) return status;
  // Pages that a delete removes are not subtracted, since a transaction cannot reuse all of them.
  size_t tree_pages = stat.ms_branch_pages + stat.ms_leaf_pages;
  if (tree_pages > map->tree_pages) map->added_pages += tree_pages - map->tree_pages;
  map->tree_pages = tree_pages;
  // A record of nearly half a page gets pages of its own, with a header (mdb_node_add).
  if (record_bytes > map->page_bytes / 3) {
    map->added_pages += (record_bytes + 16) / map->page_bytes + 1;
  }
  // A write copies its path, and a delete also one neighbor of each page on it (mdb_rebalance). A
  // transaction copies no page twice (mdb_page_touch).
  map->path_pages += stat.ms_depth;
  size_t copied_pages = min(2 * map->path_pages, map->first_tree_pages);
  size_t pages = map->used_pages + copied_pages + map->added_pages;
  pages += pages / PAGES_PER_FREE_LIST_PAGE + SPARE_PAGES;
  if (pages <= map->reserved_pages) return 0;
  size_t start = map->reserved_pages, end = pages + STEP_PAGES;
  status = allocate(map->fd, start * map->page_bytes, (end - start) * map->page_bytes);
  if (status == 0) map->reserved_pages = end;
  // A failed call may have taken the rest of the disk.
  else truncate_to(map, start);
  return status;
}

void end_mapped_writes(write_map *map) {
  // This estimates what LMDB would have written without the flag. The two further pages are those
  // of the free list and of the metadata.
  size_t pages = min(map->path_pages, map->first_tree_pages) + map->added_pages + 2;
  map->uncounted_bytes += pages * map->page_bytes;
  if (map->uncounted_bytes >= UNCOUNTED_BYTES_MAX) count_writes(map);
}
