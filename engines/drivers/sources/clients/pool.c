// Starts and stops the clients. These are the functions that ringbench calls.

#include "pool.h"
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <math.h>
#include <stdio.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

// The default of Linux. That of macOS is 512 KiB (pthread_attr(3)).
#define STACK_BYTES (8 << 20)

RB_EXPORT double rb_clients_now(void) {
  struct timespec time;
#ifdef __APPLE__
  // The CLOCK_MONOTONIC of macOS has only microseconds.
  clock_gettime(CLOCK_MONOTONIC_RAW, &time);
#else
  clock_gettime(CLOCK_MONOTONIC, &time);
#endif
  return 1e9 * (double)time.tv_sec + (double)time.tv_nsec;
}

RB_EXPORT double rb_clients_revision(void) { return CLIENTS_REVISION; }

// The memory is only address space until it is touched. A huge page would touch 2 MiB at once.
static void *map_memory(size_t bytes) {
  int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE;
  void *memory = mmap(NULL, bytes, PROT_READ | PROT_WRITE, flags, -1, 0);
  if (memory == MAP_FAILED) return NULL;
#ifdef MADV_NOHUGEPAGE
  madvise(memory, bytes, MADV_NOHUGEPAGE);
#endif
  return memory;
}

static void record_failure(pool *p, double status, const char *message) {
  if (p->failure < 0) return;
  p->failure = status;
  snprintf(p->control->message, MESSAGE_BYTES, "%s", message);
}

static void *run_client(void *argument) {
  client *c = argument;
  pool *p = c->pool;
  double buffer_bytes = p->control->session_buffer_bytes;
  c->buffer = map_memory((size_t)buffer_bytes);
  c->session = RB_ERROR_LIMIT;
  if (c->buffer != NULL) c->session = p->attach(p->first_session, c->buffer, buffer_bytes);
  const char *message = c->buffer == NULL ? strerror(ENOMEM) : (char *)c->buffer;
  pthread_mutex_lock(&p->mutex);
  if (c->session < 0) record_failure(p, c->session, message);
  p->attached_count++;
  pthread_cond_signal(&p->has_attached);
  pthread_mutex_unlock(&p->mutex);
  if (c->session >= 0) {
    run_operations(c);
    end_scan(c);
    p->close(c->session);
  }
  if (c->buffer != NULL) munmap(c->buffer, (size_t)buffer_bytes);
  return NULL;
}

// Sessions are attached one at a time, so that the first to fail shows the engine's limit.
static void start_threads(pool *p) {
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setstacksize(&attributes, STACK_BYTES);
  pthread_mutex_lock(&p->mutex);
  while (p->failure == 0 && p->thread_count < p->control->client_count) {
    client *c = &p->clients[p->thread_count];
    int error = pthread_create(&c->thread, &attributes, run_client, c);
    if (error != 0) record_failure(p, RB_ERROR_LIMIT, strerror(error));
    else p->thread_count++;
    while (p->attached_count < p->thread_count) pthread_cond_wait(&p->has_attached, &p->mutex);
    if (p->failure < 0) p->control->client_count = p->thread_count - (error == 0);
  }
  pthread_mutex_unlock(&p->mutex);
  pthread_attr_destroy(&attributes);
}

// Ends the clients and their sessions. No call may be in flight.
RB_EXPORT double rb_clients_stop(double handle) {
  pool *p = rb_from_handle(handle);
  p->is_ending = 1;
  broadcast(p, &p->has_work);
  for (uint32_t i = 0; i < p->thread_count; i++) pthread_join(p->clients[i].thread, NULL);
  if (p->control->mode == MODE_LENT) end_scan(p->clients);
  close(p->bell);
  munmap(p->clients, (size_t)((uint8_t *)(p + 1) - (uint8_t *)p->clients));
  return 0;
}

static void find_functions(pool *p, const char *driver) {
  // The library stays loaded, so its handle is never closed.
  void *library = dlopen(driver, RTLD_LAZY);
  if (library == NULL) {
    record_failure(p, RB_ERROR, dlerror());
    return;
  }
#define FIND(name) p->name = (__typeof__(p->name))dlsym(library, "rb_" #name)
  FIND(attach), FIND(close), FIND(get), FIND(put), FIND(batch), FIND(seek), FIND(next), FIND(end);
  FIND(get_many), FIND(snapshot), FIND(release);
#undef FIND
}

// Starts the clients, and returns their handle. After an error, `message` has its cause, and
// `client_count` the number that did start. The caller closes `bell` unless it is -1.
RB_EXPORT double rb_clients_start(uint8_t *memory, double first_session, uint8_t *first_buffer,
                                  const char *driver) {
  control *k = (control *)(void *)memory;
  uint32_t count = k->mode == MODE_LENT ? 1 : k->client_count;
  // One mapping has the clients, their times and the pool, in this order.
  size_t times_bytes = (k->client_count * sizeof(double) * 16 + 127) & ~(size_t)127;
  size_t pool_offset = count * sizeof(client) + times_bytes;
  uint8_t *own = map_memory(pool_offset + sizeof(pool));
  int ends[2];
  if (own == NULL || pipe(ends) != 0) {
    snprintf(k->message, MESSAGE_BYTES, "%s", strerror(errno));
    return RB_ERROR;
  }
  for (int i = 0; i < 2; i++) fcntl(ends[i], F_SETFD, FD_CLOEXEC);
  k->bell = ends[0];
  pool *p = (pool *)(void *)(own + pool_offset);
  *p = (pool){.control = k, .queue = memory + (size_t)k->queue_offset, .bell = ends[1]};
  p->first_session = first_session;
  p->first_buffer = first_buffer;
  p->clients = (client *)(void *)own;
  p->mutex = p->leader = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
  p->has_work = p->has_attached = p->has_writer = (pthread_cond_t)PTHREAD_COND_INITIALIZER;
  for (uint32_t i = 0; i < count; i++) {
    client *c = &p->clients[i];
    *c = (client){.pool = p, .index = i, .session = first_session, .buffer = first_buffer};
    c->lane = (lane *)(void *)(memory + (size_t)(k->lanes_offset + i * k->lane_stride));
    c->turn_count = k->client_count / count;
    // Each thread's time has its own cache line.
    c->done_ns = (double *)(void *)(p->clients + count) + 16 * i;
    c->signal = (pthread_cond_t)PTHREAD_COND_INITIALIZER;
    for (uint32_t turn = 0; turn < c->turn_count; turn++) c->done_ns[turn] = -INFINITY;
  }
  find_functions(p, driver);
  if (k->mode != MODE_LENT) start_threads(p);
  double failure = p->failure;
  if (failure < 0) rb_clients_stop(rb_to_handle(p));
  return failure < 0 ? failure : rb_to_handle(p);
}

// Wakes one client that waits for the generator, or all of them.
RB_EXPORT double rb_clients_wake(double handle, double wakes_all) {
  pool *p = rb_from_handle(handle);
  pthread_mutex_lock(&p->mutex);
  pthread_mutex_unlock(&p->mutex);
  return wakes_all ? pthread_cond_broadcast(&p->has_work) : pthread_cond_signal(&p->has_work);
}

// Makes the calls that need the first session, for about `duration_ns`. Returns the time until it
// must be called again, or -1 if the queue has no work.
RB_EXPORT double rb_clients_lend(double handle, double duration_ns) {
  pool *p = rb_from_handle(handle);
  // The calls of another pool, such as a concurrent writer's, do make these clients wait.
  static thread_local double lent_ns;
  double began_ns = read_clock(p), end_ns = began_ns + duration_ns;
  p->left_ns = fmin(began_ns, p->left_ns + lent_ns - p->lent_ns);
  int is_lent = p->control->mode == MODE_LENT;
  double wait_ns = is_lent ? serve_clients(p, end_ns) : serve_writes(p, end_ns);
  p->left_ns = read_clock(p);
  p->lent_ns = lent_ns += p->left_ns - began_ns;
  return wait_ns;
}
