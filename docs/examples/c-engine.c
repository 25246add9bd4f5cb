// A storage engine in C: a log of all writes, and a hash table of the keys in memory.
//
// A log record is a header, a key and a value. The header has a checksum, and a flag that is set if
// more records of the same batch follow. A batch is appended with one write. `engine_open`
// truncates the torn tail that a crash may leave: a short record, a checksum mismatch, or an
// unfinished batch. The same defects in the synced part of the log, whose length is kept in a
// second file, are reported as corruption.
// Overwritten and deleted values stay in the log.
//
// c-engine.ts calls these functions. They return errors as negative errno values. If an allocation
// fails, the process aborts; all acknowledged writes are already in the log.

#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define BUCKETS (1 << 20)
#define DELETED UINT32_MAX // the value length that marks a tombstone

typedef struct {
  uint64_t checksum; // covers the rest of the record
  uint32_t value_length;
  uint16_t key_length, more;
} header;

typedef struct entry {
  struct entry *next; // the next entry in the same bucket
  int64_t offset;     // the log offset of the key's newest record
  uint32_t value_length;
  uint16_t key_length;
  uint8_t key[];
} entry;

typedef struct {
  int file, synced_file, failed;
  int64_t log_length, keys;
  uint8_t *batch; // the buffered records of the unfinished batch
  size_t batch_length, batch_capacity;
  entry *buckets[BUCKETS];
} engine;

static int64_t damaged_at; // the log offset of the most recently detected corruption

static void *check_alloc(void *memory) {
  if (memory == NULL) abort();
  return memory;
}

/** FNV-1a. */
static uint64_t hash_bytes(const uint8_t *bytes, size_t length) {
  uint64_t hash = 14695981039346656037u;
  for (size_t i = 0; i < length; i++) hash = (hash ^ bytes[i]) * 1099511628211u;
  return hash;
}

static uint64_t checksum(const uint8_t *record, size_t length) {
  return hash_bytes(record + sizeof(uint64_t), length - sizeof(uint64_t));
}

static size_t record_size(header h) {
  return sizeof h + h.key_length + (h.value_length == DELETED ? 0 : h.value_length);
}

/** Returns the link that points to the key's entry, or the null link at the end of its bucket. */
static entry **find(engine *e, const uint8_t *key, uint16_t length) {
  entry **at = &e->buckets[hash_bytes(key, length) % BUCKETS];
  while (*at && ((*at)->key_length != length || memcmp((*at)->key, key, length) != 0)) {
    at = &(*at)->next;
  }
  return at;
}

/** Updates the hash table with a complete batch, which is at the end of the log. */
static void apply(engine *e, const uint8_t *batch, size_t length) {
  header h;
  for (size_t at = 0; at < length; at += record_size(h)) {
    memcpy(&h, batch + at, sizeof h);
    entry **link = find(e, batch + at + sizeof h, h.key_length), *found = *link;
    if (h.value_length == DELETED) {
      if (found == NULL) continue;
      *link = found->next;
      free(found);
      e->keys--;
      continue;
    }
    if (found == NULL) {
      found = *link = check_alloc(calloc(1, sizeof *found + h.key_length));
      found->key_length = h.key_length;
      memcpy(found->key, batch + at + sizeof h, h.key_length);
      e->keys++;
    }
    found->offset = e->log_length + (int64_t)at;
    found->value_length = h.value_length;
  }
  e->log_length += (int64_t)length;
}

static int recover(engine *e) {
  struct stat status;
  if (fstat(e->file, &status) != 0) return -errno;
  int64_t synced = 0;
  if (pread(e->synced_file, &synced, sizeof synced, 0) < 0) return -errno;
  size_t length = (size_t)status.st_size, at = 0;
  uint8_t *log = length == 0 ? NULL : mmap(NULL, length, PROT_READ, MAP_PRIVATE, e->file, 0);
  if (log == MAP_FAILED) return -errno;
  for (header h; length - at >= sizeof h;) {
    memcpy(&h, log + at, sizeof h);
    if (record_size(h) > length - at || checksum(log + at, record_size(h)) != h.checksum) break;
    at += record_size(h);
    if (!h.more) apply(e, log + e->log_length, at - (size_t)e->log_length);
  }
  if (log != NULL) munmap(log, length);
  if (e->log_length < synced) {
    damaged_at = e->log_length;
    return -EBADMSG;
  }
  return ftruncate(e->file, e->log_length) == 0 ? 0 : -errno;
}

int32_t engine_sync(engine *e) {
  if (e->failed) return -EROFS;
  // The recorded length is only a lower bound, so its file does not need a sync.
  if (fsync(e->file) == 0 && pwrite(e->synced_file, &e->log_length, 8, 0) == 8) return 0;
  e->failed = 1; // the state on disk is now unknown
  return -errno;
}

static void release(engine *e) {
  close(e->file);
  close(e->synced_file);
  for (size_t i = 0; i < BUCKETS; i++) {
    for (entry *current = e->buckets[i], *next; current != NULL; current = next) {
      next = current->next;
      free(current);
    }
  }
  free(e->batch);
  free(e);
}

int32_t engine_close(engine *e) {
  int32_t result = engine_sync(e);
  release(e);
  return result;
}

int32_t engine_open(const char *log_path, const char *synced_path, engine **opened) {
  engine *e = *opened = check_alloc(calloc(1, sizeof *e));
  e->file = open(log_path, O_RDWR | O_CREAT | O_CLOEXEC, 0666);
  e->synced_file = open(synced_path, O_RDWR | O_CREAT | O_CLOEXEC, 0666);
  int32_t result = e->file < 0 || e->synced_file < 0 ? -errno : recover(e);
  if (result != 0) release(e);
  return result;
}

/** Adds a record to the batch, and writes the batch if no more follow. */
int32_t engine_write(engine *e, const uint8_t *key, uint16_t key_length, const uint8_t *value,
                     uint32_t value_length, uint16_t more) {
  if (e->failed) return -EROFS;
  header h = {0, value_length, key_length, more};
  size_t length = record_size(h), end = e->batch_length + length;
  if (end > e->batch_capacity) {
    e->batch = check_alloc(realloc(e->batch, e->batch_capacity = 2 * end));
  }
  uint8_t *record = e->batch + e->batch_length;
  memcpy(record, &h, sizeof h);
  memcpy(record + sizeof h, key, key_length);
  memcpy(record + sizeof h + key_length, value, length - sizeof h - key_length);
  h.checksum = checksum(record, length);
  memcpy(record, &h, sizeof h);
  e->batch_length = end;
  if (more) return 0;
  for (size_t written = 0; written < end;) {
    ssize_t n = pwrite(e->file, e->batch + written, end - written, e->log_length + written);
    if (n < 0 && errno != EINTR) {
      e->failed = 1; // the next open truncates the partial batch
      return -errno;
    }
    if (n > 0) written += (size_t)n;
  }
  apply(e, e->batch, end);
  e->batch_length = 0;
  return 0;
}

/** Reads the value into `buffer`, which must fit the entire record, and returns its length. */
int32_t engine_get(engine *e, const uint8_t *key, uint16_t key_length, uint8_t *buffer) {
  entry *found = *find(e, key, key_length);
  if (found == NULL) return -ENOENT;
  header h = {0, found->value_length, key_length, 0};
  ssize_t n = pread(e->file, buffer, record_size(h), found->offset);
  if (n < 0) return -errno;
  memcpy(&h.checksum, buffer, sizeof h.checksum);
  if ((size_t)n < record_size(h) || checksum(buffer, record_size(h)) != h.checksum) {
    damaged_at = found->offset;
    return -EBADMSG;
  }
  memmove(buffer, buffer + sizeof h + key_length, found->value_length);
  return (int32_t)found->value_length;
}

double engine_keys(engine *e) { return (double)e->keys; }
double engine_log_length(engine *e) { return (double)e->log_length; }
double engine_damaged_at(void) { return (double)damaged_at; }
