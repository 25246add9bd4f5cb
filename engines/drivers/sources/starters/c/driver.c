// A driver to start from: a sorted array in memory, and a log from which it is rebuilt. Replace
// them with calls of your engine, and keep `ringbench conform ./driver.so` passing.
//
// Build it with `cc -O2 -shared -fPIC -o driver.so driver.c`.

#include "ringbench_driver.h"
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

RB_DESCRIBE("{\"name\": \"starter\", \"description\": \"a sorted array and a log, in C\","
            "\"version\": \"0.1.0\", \"supports\": {\"scanIsolation\": false}}");

// A batch in the log is a `frame`, its `rb_write`s, and their bytes, padded to a multiple of 4.
typedef struct {
  uint32_t checksum, count, bytes;
} frame;

typedef struct {
  uint32_t key_bytes, value_bytes;
  uint8_t data[];
} record;

typedef struct {
  uint8_t *buffer;
  size_t buffer_bytes;
  int log;
  off_t log_bytes;
  // The errno of a failed write. It refuses later ones, which would follow a torn frame.
  int failure;
  record **records;
  size_t count, capacity;
} store;

// A cursor is the range that it has not yet returned, so it is safe from writes.
typedef struct {
  record *lower, *upper;
  int flags, is_lower_excluded;
} cursor;

static void *check_memory(void *pointer) {
  if (pointer == NULL) abort();
  return pointer;
}

static record *create_record(const uint8_t *data, size_t key_bytes, size_t value_bytes) {
  record *r = check_memory(malloc(sizeof *r + key_bytes + value_bytes));
  *r = (record){(uint32_t)key_bytes, (uint32_t)value_bytes};
  memcpy(r->data, data, key_bytes + value_bytes);
  return r;
}

static int compare(const record *r, const uint8_t *key, size_t key_bytes) {
  int order = memcmp(r->data, key, r->key_bytes < key_bytes ? r->key_bytes : key_bytes);
  return order != 0 ? order : (int)r->key_bytes - (int)key_bytes;
}

// Returns the index of the first record that is not below the key.
static size_t find(const store *s, const uint8_t *key, size_t key_bytes, int *is_found) {
  size_t low = 0, high = s->count;
  while (low < high) {
    size_t middle = (low + high) / 2;
    if (compare(s->records[middle], key, key_bytes) < 0) low = middle + 1;
    else high = middle;
  }
  *is_found = low < s->count && compare(s->records[low], key, key_bytes) == 0;
  return low;
}

static void apply(store *s, const frame *f) {
  const rb_write *writes = (const rb_write *)(f + 1);
  for (const rb_write *w = writes; w < writes + f->count; w++) {
    const uint8_t *key = (const uint8_t *)(writes + f->count) + w->key_start;
    int is_found;
    size_t i = find(s, key, w->value_start - w->key_start, &is_found);
    if (s->count == s->capacity) {
      s->capacity = 2 * s->capacity + 16;
      s->records = check_memory(realloc(s->records, s->capacity * sizeof *s->records));
    }
    int is_put = w->value_end != RB_DELETE;
    if (is_found) free(s->records[i]);
    size_t later = s->count - i - is_found;
    memmove(s->records + i + is_put, s->records + i + is_found, later * sizeof *s->records);
    s->count = i + is_put + later;
    if (!is_put) continue;
    s->records[i] = create_record(key, w->value_start - w->key_start, w->value_end - w->value_start);
  }
}

static size_t measure_frame(const frame *f) {
  return sizeof *f + (size_t)f->count * sizeof(rb_write) + f->bytes;
}

// This is FNV-1a, over everything after the checksum.
static uint32_t compute_checksum(const frame *f) {
  uint32_t hash = 2166136261u;
  for (size_t i = 4; i < measure_frame(f); i++) hash = (hash ^ ((const uint8_t *)f)[i]) * 16777619u;
  return hash;
}

static double to_error(uint8_t *buffer, int number) {
  int is_full = number == ENOSPC || number == EFBIG;
  return rb_fail(buffer, is_full ? RB_ERROR_NO_SPACE : RB_ERROR, strerror(number));
}

// Applies the frames up to the first one that a crash has torn, and removes the rest.
static int recover(store *s) {
  struct stat info;
  if (fstat(s->log, &info) != 0) return -1;
  for (frame head; pread(s->log, &head, sizeof head, s->log_bytes) == sizeof head;) {
    ssize_t length = (ssize_t)measure_frame(&head);
    if (length > info.st_size - s->log_bytes) break;
    frame *f = check_memory(malloc(length));
    ssize_t read_bytes = pread(s->log, f, length, s->log_bytes);
    int is_intact = read_bytes == length && f->checksum == compute_checksum(f);
    if (is_intact) apply(s, f);
    free(f);
    if (read_bytes < 0) return -1;
    if (!is_intact) break;
    s->log_bytes += length;
  }
  return ftruncate(s->log, s->log_bytes);
}

double rb_close(double session) {
  store *s = rb_from_handle(session);
  if (s->log >= 0) close(s->log);
  for (size_t i = 0; i < s->count; i++) free(s->records[i]);
  free(s->records);
  free(s);
  return 0;
}

double rb_open(const char *dir, const char *settings, double cache_bytes, double flags,
               uint8_t *buffer, double buffer_bytes) {
  (void)settings, (void)cache_bytes, (void)flags;
  store *s = check_memory(calloc(1, sizeof *s));
  *s = (store){.buffer = buffer, .buffer_bytes = (size_t)buffer_bytes};
  int folder = open(dir, O_RDONLY | O_CLOEXEC);
  s->log = openat(folder, "records", O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
  int number = s->log < 0 || recover(s) != 0 ? errno : 0;
  close(folder);
  if (number == 0) return rb_to_handle(s);
  rb_close(rb_to_handle(s));
  return to_error(buffer, number);
}

double rb_sync(double session) {
  store *s = rb_from_handle(session);
  if (s->failure == 0 && fsync(s->log) != 0) s->failure = errno;
  return s->failure == 0 ? 0 : to_error(s->buffer, s->failure);
}

double rb_batch(double session, const uint8_t *bytes, const rb_write *writes, double count,
                double sync) {
  store *s = rb_from_handle(session);
  const rb_write *last = writes + (size_t)count - 1;
  uint32_t used_bytes = last->value_end == RB_DELETE ? last->value_start : last->value_end;
  frame head = {0, (uint32_t)count, (used_bytes + 3) & ~3u};
  size_t length = measure_frame(&head);
  frame *f = memcpy(check_memory(calloc(1, length)), &head, sizeof head);
  rb_write *copies = memcpy(f + 1, writes, head.count * sizeof *writes);
  memcpy(copies + head.count, bytes, used_bytes);
  f->checksum = compute_checksum(f);
  for (size_t done = 0; s->failure == 0 && done < length;) {
    ssize_t written = write(s->log, (uint8_t *)f + done, length - done);
    if (written >= 0) done += written;
    else if (errno != EINTR) s->failure = errno;
  }
  if (s->failure == 0) apply(s, f);
  free(f);
  return sync != 0 || s->failure != 0 ? rb_sync(session) : 0;
}

double rb_put(double session, double key_bytes, double value_bytes, double sync) {
  const store *s = rb_from_handle(session);
  uint32_t value_end = value_bytes < 0 ? RB_DELETE : (uint32_t)(key_bytes + value_bytes);
  return rb_batch(session, s->buffer, &(rb_write){0, (uint32_t)key_bytes, value_end}, 1, sync);
}

double rb_get(double session, double key_bytes, double snapshot) {
  (void)snapshot;
  const store *s = rb_from_handle(session);
  int is_found;
  size_t i = find(s, s->buffer, (size_t)key_bytes, &is_found);
  if (!is_found) return RB_ABSENT;
  const record *r = s->records[i];
  memcpy(s->buffer, r->data + r->key_bytes, r->value_bytes);
  return r->value_bytes;
}

double rb_seek(double session, double lower_bytes, double upper_bytes, double flags,
               double snapshot) {
  (void)snapshot;
  const store *s = rb_from_handle(session);
  cursor *c = check_memory(calloc(1, sizeof *c));
  c->flags = (int)flags;
  c->lower = create_record(s->buffer, (size_t)lower_bytes, 0);
  if (upper_bytes >= 0) {
    c->upper = create_record(s->buffer + (size_t)lower_bytes, (size_t)upper_bytes, 0);
  }
  return rb_to_handle(c);
}

double rb_next(double session, double handle, double limit) {
  const store *s = rb_from_handle(session);
  cursor *c = rb_from_handle(handle);
  int is_found, is_reverse = c->flags & RB_SEEK_REVERSE;
  size_t to = c->upper ? find(s, c->upper->data, c->upper->key_bytes, &is_found) : s->count;
  size_t from = find(s, c->lower->data, c->lower->key_bytes, &is_found);
  if (is_found && c->is_lower_excluded) from++;
  rb_chunk chunk = rb_chunk_begin(s->buffer, s->buffer_bytes, limit);
  const record *r = NULL;
  while (from < to && !rb_chunk_is_full(&chunk)) {
    r = s->records[is_reverse ? --to : from++];
    size_t value_bytes = c->flags & RB_SEEK_KEYS_ONLY ? 0 : r->value_bytes;
    rb_chunk_append(&chunk, r->data, r->key_bytes, r->data + r->key_bytes, value_bytes);
  }
  if (r == NULL) return 0;
  record **reached = is_reverse ? &c->upper : &c->lower;
  free(*reached);
  *reached = create_record(r->data, r->key_bytes, 0);
  c->is_lower_excluded = !is_reverse;
  return chunk.count;
}

double rb_end(double session, double handle) {
  (void)session;
  cursor *c = rb_from_handle(handle);
  free(c->lower);
  free(c->upper);
  free(c);
  return 0;
}

// The native loop, against which ringbench measures its own overhead. It uses the engine directly.
double rb_loop(double session, double operation, double count, double records, double seed) {
  const store *s = rb_from_handle(session);
  uint8_t key[RB_LOOP_KEY_BYTES + RB_LOOP_VALUE_BYTES];
  memcpy(key + RB_LOOP_KEY_BYTES, s->buffer, RB_LOOP_VALUE_BYTES);
  uint32_t state = (uint32_t)seed;
  size_t done = 0;
  for (size_t n = 0; n < (size_t)count; n++) {
    rb_draw_key(&state, (uint32_t)records, key);
    if (operation == RB_LOOP_PUT) {
      double result = rb_batch(session, key, &(rb_write){0, RB_LOOP_KEY_BYTES, sizeof key}, 1, 0);
      if (result < 0) return result;
      done++;
      continue;
    }
    int is_found = 0;
    size_t i = operation == RB_LOOP_FULL_SCAN ? 0 : find(s, key, RB_LOOP_KEY_BYTES, &is_found);
    size_t end = operation == RB_LOOP_GET    ? i + is_found
                 : operation == RB_LOOP_SCAN ? i + RB_LOOP_SCAN_RECORDS
                                             : s->count;
    for (; i < end && i < s->count; i++, done++) {
      const record *r = s->records[i];
      size_t start = operation == RB_LOOP_GET ? r->key_bytes : 0;
      memcpy(s->buffer, r->data + start, r->key_bytes + r->value_bytes - start);
    }
  }
  return (double)done;
}
